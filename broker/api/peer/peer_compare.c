/* PeerCompare: another replica checks its logs against this one's, on the partition group's shard
 * (broker/replica/divergence/compare.h). */
#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/replica/append.h"
#include "broker/replica/peer_service.h"
#include "broker/request/request.h"
#include "messages/errors.h"
#include "messages/peer_install.h"
#include "storage/log_prefetch.h"

struct compare_state {
    struct served_read read;
    struct confirm confirm;
    struct request *request;
    struct shard *shard;
};

static void respond(const struct compare_state *state, int16_t error)
{
    const struct peer_compare_response response = {.error_code = error};
    request_answer(state->request, state->shard, &response);
}

static void confirmed(struct confirm *confirm, bool leads)
{
    respond(container_of(confirm, struct compare_state, confirm),
            leads ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER);
}

/* Runs again after each miss of the page cache. */
static void try_compare(struct log_prefetch *prefetch)
{
    struct compare_state *state = container_of(prefetch, struct compare_state, read.prefetch);
    struct peer_compare_response response;
    if (replicas_serve_compare(state->shard->replicas, &state->read, state->request->message,
                               &response, &state->confirm)) {
        request_answer(state->request, state->shard, &response);
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct compare_state *state = request_of_mail(mail)->state;
    state->shard = shard;
    try_compare(&state->read.prefetch);
}

void peer_compare_handle(struct request *request)
{
    const struct peer_compare_request *wire = request->message;
    struct compare_state *state = request_take(request, 1, sizeof *state);
    state->request = request;
    state->read.retry = try_compare;
    state->read.sender = liveness_id(request->connection->peer);
    state->confirm.done = confirmed;
    request->state = state;
    request_send(request, broker_shard_of(request->home->broker, (uint64_t)wire->group), arrived);
}
