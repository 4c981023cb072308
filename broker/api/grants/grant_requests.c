/* Sends PeerGrant for the replicas of a shard, one request at a time. The result arrives with the
 * metadata, and a replica that still wants a grant is in the next request.
 *
 * An empty request goes first. A broker that can send but not receive finds all others unreachable,
 * and would take grants that it never sees. */
#include <stdlib.h>

#include "base/memory.h"
#include "broker/api/grants/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/quorum/controller_call.h"
#include "broker/replica/peer_service.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/peer_placement.h"

struct grant_call {
    struct controller_call call;
    struct buffer body;
    bool is_probe;
};

static int by_group(const void *left, const void *right)
{
    int64_t a = ((const struct peer_grant_request_grant *)left)->group_id;
    int64_t b = ((const struct peer_grant_request_grant *)right)->group_id;
    return (a > b) - (a < b);
}

static void send_request(struct shard *shard, bool is_probe);

static void responded(struct controller_call *call, int16_t error, struct view body)
{
    struct grant_call *own = container_of(call, struct grant_call, call);
    (void)body;
    call->shard->requests_grants = false;
    if (own->is_probe && error == KAFKA_NONE) {
        send_request(call->shard, false);
    }
    buffer_free(&own->body);
    free(own);
}

static void send_request(struct shard *shard, bool is_probe)
{
    const struct cluster_image *cluster = shard->metadata->cluster;
    if (atomic_load(&shard->broker->stopping) || !cluster->has_pair_failover ||
        !cluster->is_registered || shard->requests_grants) {
        return;
    }
    struct buffer grants = {0};
    int32_t count = replicas_wanted_grants(
        shard->replicas, cluster_image_find(cluster, shard->broker->node_id), GRANTS_MAX, &grants);
    if (grants.data == NULL) {
        return;
    }
    const struct peer_grant_request request = {.grants = (void *)grants.data,
                                               .grants_count = is_probe ? 0 : count};
    qsort(request.grants, (size_t)request.grants_count, sizeof *request.grants, by_group);
    struct grant_call *own = memory_new_zero(1, sizeof *own);
    own->is_probe = is_probe;
    own->call = (struct controller_call){
        .api_key = API_PEER_GRANT, .repeatable = is_probe, .done = responded};
    shard->requests_grants = true;
    controller_call_message(shard, &own->call, &peer_grant_request_type, &request, &own->body);
    buffer_free(&grants);
}

void grant_requests_tick(struct shard *shard)
{
    send_request(shard, true);
}
