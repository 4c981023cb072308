/* The unit of flap damping is the interval of the preferred leader balancer. */
#include "broker/replica/leadership/leadership.h"

#include "base/memory.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/peer/flap_guard.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/leadership/slow_disk.h"
#include "broker/replica/space/full_disk.h"
#include "io/clock.h"
#include "messages/errors.h"

enum { TICK_MS = 1000 };

struct node_guard {
    int32_t node;
    struct flap_guard guard;
};

static uint64_t unit_ms(const struct replicas *replicas)
{
    const struct config *config = replicas->shard->broker->config;
    int64_t seconds = config_long(config, CONFIG_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS);
    return (uint64_t)(seconds < INT32_MAX ? seconds : INT32_MAX) * 1000;
}

static struct flap_guard *guard_of(struct replicas *replicas, const struct liveness_node *peer)
{
    if (replicas->leadership.guards == NULL) {
        replicas->leadership.guards = memory_new_zero(LIVENESS_NODES, sizeof(struct node_guard));
    }
    struct node_guard *entry =
        &replicas->leadership.guards[peer - replicas->shard->broker->liveness->nodes];
    if (entry->node != liveness_id(peer)) {
        *entry = (struct node_guard){.node = liveness_id(peer)};
    }
    return &entry->guard;
}

void leadership_tick(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    if (now_ms < replicas->leadership.next_tick_ms) {
        return;
    }
    replicas->leadership.next_tick_ms = now_ms + TICK_MS;
    for (int i = 0; i < LIVENESS_NODES && liveness_id(&broker->liveness->nodes[i]) >= 0; i++) {
        const struct liveness_node *peer = &broker->liveness->nodes[i];
        if (liveness_is_alive(peer, now_ms)) {
            flap_guard_observe(guard_of(replicas, peer), atomic_load(&peer->is_disk_slow),
                               unit_ms(replicas), now_ms);
        }
    }
    slow_disk_compare(replicas, now_ms);
    preference_tick(replicas, now_ms);
}

void leadership_peer_lost(struct replicas *replicas, int32_t node)
{
    const struct liveness_node *peer = liveness_find(replicas->shard->broker->liveness, node);
    if (peer != NULL) {
        flap_guard_observe(guard_of(replicas, peer), true, unit_ms(replicas), clock_monotonic_ms());
    }
}

bool leadership_is_eligible(const struct group *group, int32_t node)
{
    const struct cluster_broker *broker = cluster_image_find(group->shard->metadata->cluster, node);
    const struct liveness_node *peer = liveness_find(group->shard->broker->liveness, node);
    return broker != NULL && !broker->is_fenced && !broker->is_stopping && peer != NULL &&
           !atomic_load(&peer->is_disk_slow) && !full_disk_on(group, node);
}

bool leadership_may_return(const struct group *group, int32_t node)
{
    struct replicas *replicas = group->shard->replicas;
    const struct liveness_node *peer = liveness_find(group->shard->broker->liveness, node);
    return leadership_is_eligible(group, node) &&
           !flap_guard_holds(guard_of(replicas, peer), unit_ms(replicas), clock_monotonic_ms());
}

/* The cluster image may be stale, so only Raft and the links choose the successor. */
void leadership_give_up(struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        int32_t node = members[(group->id + i) % count].id;
        const struct liveness_node *peer = liveness_find(group->shard->broker->liveness, node);
        if (node != raft_id(group->raft) && peer != NULL && !atomic_load(&peer->is_disk_slow) &&
            group_hand_to(group, node) == KAFKA_NONE) {
            return;
        }
    }
}
