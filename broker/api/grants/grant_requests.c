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
#include "broker/replica/replicas.h"
#include "io/clock.h"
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

/* A partition group that has lost a voter or is stalled does not quiesce. */
static int32_t collect(struct replicas *replicas, const struct cluster_broker *self,
                       struct buffer *grants)
{
    uint64_t now_ms = clock_monotonic_ms();
    int32_t count = 0;
    for (struct list_link *at = list_first(&replicas->ticking); at != NULL && count < GRANTS_MAX;
         at = list_next(&replicas->ticking, at)) {
        const struct group *group = container_of(at, struct group, ticking);
        uint64_t term = grants_wanted_term(group, now_ms);
        if (term > 0) {
            const struct peer_grant_request_grant grant = {
                .topic_id = group->topic->id,
                .group_id = (int64_t)group->id,
                .holder = self->id,
                .broker_epoch = self->epoch,
                .previous_term = (int32_t)grants_latest(group).term,
                .term = (int64_t)term,
                .last_term = (int64_t)raft_last_term(group->raft)};
            buffer_append(grants, &grant, sizeof grant);
            count++;
        }
    }
    return count;
}

static void send_request(struct shard *shard, bool is_probe);

static void responded(struct controller_call *call, int16_t error, struct view body)
{
    struct grant_call *own = container_of(call, struct grant_call, call);
    (void)body;
    call->shard->replicas->requests_grants = false;
    if (own->is_probe && error == KAFKA_NONE) {
        send_request(call->shard, false);
    }
    buffer_free(&own->body);
    free(own);
}

static void send_request(struct shard *shard, bool is_probe)
{
    struct replicas *replicas = shard->replicas;
    const struct cluster_image *cluster = replicas->shard->metadata->cluster;
    if (atomic_load(&shard->broker->stopping) || !cluster->has_pair_failover ||
        !cluster->is_registered || replicas->requests_grants) {
        return;
    }
    struct buffer grants = {0};
    int32_t count = collect(replicas, cluster_image_find(cluster, shard->broker->node_id), &grants);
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
    replicas->requests_grants = true;
    controller_call_message(shard, &own->call, &peer_grant_request_type, &request, &own->body);
    buffer_free(&grants);
}

void grant_requests_tick(struct shard *shard)
{
    send_request(shard, true);
}
