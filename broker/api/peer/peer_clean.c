/* PeerClean: a replica asks how far this one has compacted a partition, and below which offset
 * tombstones may be purged (broker/replica/jobs/compaction/purge_poll.h). */
#include <assert.h>

#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/replica/peer_service.h"
#include "broker/request/request.h"
#include "messages/errors.h"
#include "messages/peer_install.h"

static void arrived(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    const struct peer_clean_request *wire = request->message;
    const int32_t *sender = request->state;
    struct peer_clean_response response = replicas_serve_clean(shard->replicas, *sender, wire);
    request_answer(request, shard, &response);
}

void peer_clean_handle(struct request *request)
{
    const struct peer_clean_request *wire = request->message;
    assert(request->connection->peer != NULL);
    int32_t *sender = request_take(request, 1, sizeof *sender);
    *sender = liveness_id(request->connection->peer);
    request->state = sender;
    request_send(request, broker_shard_of(request->home->broker, (uint64_t)wire->group), arrived);
}
