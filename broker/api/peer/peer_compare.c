/* PeerCompare: another replica checks its logs against this one's, on the partition group's shard
 * (broker/replica/divergence/compare.h). */
#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/replica/core/confirm.h"
#include "broker/replica/divergence/compare.h"
#include "broker/replica/replicas.h"
#include "broker/request/request.h"
#include "messages/errors.h"

struct compare_state {
    struct log_prefetch prefetch;
    struct confirm confirm;
    struct request *request;
    struct shard *shard;
    int32_t sender;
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

static void confirm_leader(struct compare_state *state, struct group *group)
{
    int16_t error = compare_respond(group, state->sender, state->request->message).error_code;
    if (error != KAFKA_NONE) {
        respond(state, error);
        return;
    }
    state->confirm = (struct confirm){.has_asker = true, .asker = state->sender, .done = confirmed};
    group_confirm(group, &state->confirm);
}

/* Runs again after each miss of the page cache. */
static void try_compare(struct log_prefetch *prefetch)
{
    struct compare_state *state = container_of(prefetch, struct compare_state, prefetch);
    const struct peer_compare_request *wire = state->request->message;
    struct group *group = replicas_group(state->shard->replicas, (uint64_t)wire->group);
    if (group == NULL || !replicas_knows_sender(state->shard->replicas, group, state->sender)) {
        log_prefetch_cancel(prefetch);
        respond(state, group == NULL ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                     : KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    } else if (wire->kind == COMPARE_CONFIRM) {
        confirm_leader(state, group);
    } else {
        log_prefetch_begin(prefetch, group->dir->logs, try_compare);
        const struct peer_compare_response response = compare_respond(group, state->sender, wire);
        if (!log_prefetch_submit(prefetch)) {
            request_answer(state->request, state->shard, &response);
        }
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct compare_state *state = request_of_mail(mail)->state;
    state->shard = shard;
    try_compare(&state->prefetch);
}

void peer_compare_handle(struct request *request)
{
    const struct peer_compare_request *wire = request->message;
    struct compare_state *state = request_take(request, 1, sizeof *state);
    state->request = request;
    state->sender = liveness_id(request->connection->peer);
    request->state = state;
    request_send(request, broker_shard_of(request->home->broker, (uint64_t)wire->group), arrived);
}
