/* The leader's time is not extrapolated, so no local clock can advance it. */
#include "broker/replica/divergence/leader_clock.h"

#include "broker/node.h"
#include "broker/peer/hello.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/group.h"
#include "io/clock.h"

int64_t leader_clock_ms(const struct group *group)
{
    int32_t leader = raft_leader(group->raft);
    if (leader == raft_id(group->raft) || !group_is_replicated(group)) {
        return clock_wall_ms();
    }
    if (leader == RAFT_NO_NODE) {
        return 0;
    }
    if (peers_is_older(group->shard, leader, HELLO_VERSION_COMPARE)) {
        return clock_wall_ms();
    }
    const struct liveness_node *node = liveness_find(group->shard->broker->liveness, leader);
    return node != NULL ? atomic_load(&node->wall_ms) : 0;
}

int64_t leader_clock_expiry_ms(const struct group *group)
{
    int64_t leader_ms = leader_clock_ms(group);
    int64_t own_ms = clock_wall_ms();
    return leader_ms < own_ms ? leader_ms : own_ms;
}
