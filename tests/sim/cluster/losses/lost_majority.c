/* The brokers are chosen by partition 0 of the work topic. The elections are for all partitions. */
#include "tests/sim/cluster/losses/lost_majority.h"

#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/elector.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/settings.h"
#include "tests/sim/cluster/waits.h"
#include "tests/sim/cluster/world.h"

enum { MAX_LAG_MS = 1500, MAX_WAIT_MS = 4000 };

static struct sim_node *survivor;

/* Marks the brokers of the other replicas as away, if the controller quorum can do without them. */
static bool choose_brokers(void)
{
    const struct partition *replica = NULL;
    for (int tries = 0; replica == NULL && tries < cluster.count; tries++) {
        survivor = node_find(client_any_node());
        replica = node_replica(survivor, WORK_TOPIC, 0);
    }
    const struct partition_group *place = replica != NULL ? group_place(replica->group) : NULL;
    int spare_voters = 0;
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        node->is_away = place != NULL && node != survivor && partition_group_has(place, node->id);
        bool is_absent = node->is_away || node->lost_metadata;
        spare_voters += !settings_may_vote(node->id) ? 0 : is_absent ? -1 : 1;
    }
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        node->is_away = node->is_away && spare_voters > 0;
    }
    return place != NULL && spare_voters > 0;
}

static bool is_led(void)
{
    elector_elect_all();
    if (survivor->broker == NULL || !survivor->broker->serving) {
        return false;
    }
    const struct partition *replica = node_replica(survivor, WORK_TOPIC, 0);
    const struct sim_node *leader =
        replica != NULL ? node_find(raft_leader(replica->group->raft)) : NULL;
    return replica == NULL || !group_is_assigned(replica->group) ||
           (leader != NULL && leader->broker != NULL);
}

static bool do_all_serve(void)
{
    bool do_serve = true;
    for (int i = 0; i < cluster.count; i++) {
        do_serve = do_serve && cluster.nodes[i].broker != NULL && cluster.nodes[i].broker->serving;
    }
    return do_serve;
}

void lost_majority_inject(void)
{
    if (!limits_allow_lost_copy() || !choose_brokers()) {
        return;
    }
    node_kill(survivor, false);
    run_for(world_random(MAX_LAG_MS));
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        if (node->is_away && node->broker != NULL) {
            node_kill(node, world_chance(2));
        }
        if (node->is_away) {
            copies_give_up(node);
        }
    }
    if (survivor->broker == NULL) {
        node_start(survivor);
    }
    run_for(world_random(MAX_WAIT_MS));
    require_soon(is_led, tell_whole, "an unclean election does not succeed");
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        if (node->is_away) {
            run_for(world_random(MAX_WAIT_MS));
            node->is_away = false;
            node->lost_disk = node->needs_repair = true; /* its history must not win again */
            node_start(node);
        }
    }
    require_soon(do_all_serve, tell_whole, "a broker does not return from a lost majority");
    run_for(CALL_TIMEOUT_MS); /* no late request may pass over a replica that later faults hit */
}
