/* Sends PeerGrant for the replicas of a shard, one request at a time. The result arrives with the
 * metadata, and a replica that still wants a grant is in the next request. */
#include <stdlib.h>

#include "base/memory.h"
#include "broker/api/grants/handlers.h"
#include "broker/node.h"
#include "broker/quorum/controller_call.h"
#include "broker/replica/replicas.h"
#include "messages/api_keys.h"
#include "messages/peer_placement.h"

struct grant_call {
    struct controller_call call;
    struct buffer body;
};

static void responded(struct controller_call *call, int16_t error, struct view body)
{
    struct grant_call *own = container_of(call, struct grant_call, call);
    (void)error;
    (void)body;
    call->shard->replicas->requests_grants = false;
    buffer_free(&own->body);
    free(own);
}

static int by_group(const void *left, const void *right)
{
    int64_t a = ((const struct peer_grant_request_grant *)left)->group_id;
    int64_t b = ((const struct peer_grant_request_grant *)right)->group_id;
    return (a > b) - (a < b);
}

/* A partition group that has lost a voter or is stalled does not quiesce. */
static int32_t collect(struct replicas *replicas, const struct cluster_broker *self,
                       uint64_t now_ms, struct buffer *grants)
{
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

void grant_requests_tick(struct shard *shard, uint64_t now_ms)
{
    struct replicas *replicas = shard->replicas;
    const struct cluster_image *cluster = replicas->cluster;
    if (!cluster->has_pair_failover || !cluster->is_registered || replicas->requests_grants ||
        atomic_load(&shard->broker->stopping)) {
        return;
    }
    struct buffer grants = {0};
    struct peer_grant_request request = {
        .grants_count = collect(replicas, cluster_image_find(cluster, shard->broker->node_id),
                                now_ms, &grants)};
    if (grants.data == NULL) {
        return;
    }
    request.grants = (void *)grants.data;
    qsort(request.grants, (size_t)request.grants_count, sizeof *request.grants, by_group);
    struct grant_call *own = memory_new_zero(1, sizeof *own);
    own->call =
        (struct controller_call){.api_key = API_PEER_GRANT, .repeatable = true, .done = responded};
    replicas->requests_grants = true;
    controller_call_message(shard, &own->call, &peer_grant_request_type, &request, &own->body);
    buffer_free(&grants);
}
