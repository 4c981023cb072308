/* The events follow each other without other faults, so any further election is a false alarm. */
#include "tests/sim/cluster/size/large_cluster.h"

#include <string.h>

#include "broker/replica/core/group.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { CONTROLLERS = 3, RACKS = 3, ROLLED = 2, MAX_PARTITIONS = 2 * NODES_MAX, MAX_WRITES = 16 };

static struct observed {
    int32_t leader;
    uint64_t term;
    uint64_t serials[MAX_WRITES]; /* acknowledged, by offset */
} observed[MAX_PARTITIONS];

static int nodes;
static uint64_t acknowledged_count;
static bool was_down[NODES_MAX + 1]; /* by id, since the last observation */

static void acknowledged(int64_t offset)
{
    world_require(offset < MAX_WRITES, "the log is too long for the model");
    observed[scenario.partition].serials[offset] = scenario.serial;
    acknowledged_count++;
}

static void wait_until(bool (*holds)(void), const char *failure)
{
    for (int steps = 0; !holds(); steps++) {
        world_require(steps < LIVENESS_STEPS, "%s", failure);
        scenario_step();
    }
}

static void write_to(int partition, const struct sim_node *leader)
{
    uint64_t before = acknowledged_count;
    scenario_produce(partition, leader);
    while (caller_waits(&scenario.caller)) {
        world_next(UINT64_MAX);
    }
    world_require(acknowledged_count > before, "partition %d takes no write", partition);
}

static void observe(void)
{
    for (int i = 0; i < scenario.partition_count; i++) {
        const struct sim_node *leader = scenario_leader_of(i);
        world_require(leader != NULL, "partition %d has no leader", i);
        struct observed *last = &observed[i];
        uint64_t term = raft_term(scenario_replica_on(leader, i)->group->raft);
        world_require(last->leader == 0 || was_down[last->leader] || term == last->term,
                      "partition %d had an election, though its leader %d stayed", i, last->leader);
        last->leader = leader->id;
        last->term = term;
        write_to(i, leader);
    }
    memset(was_down, 0, sizeof was_down);
}

static struct sim_node *any_broker(void)
{
    return &cluster.nodes[CONTROLLERS + world_random((uint64_t)(nodes - CONTROLLERS))];
}

/* Of the brokers whose ids are `first`, `first + step`, and so on. */
static void outage(int32_t first, int32_t step)
{
    bool loses_power = world_chance(2);
    for (int32_t id = first; id <= nodes; id += step) {
        was_down[id] = true;
        node_kill(node_find(id), loses_power);
    }
    wait_until(check_all_are_led, "a partition stays offline");
    observe();
    for (int32_t id = first; id <= nodes; id += step) {
        node_start(node_find(id));
    }
    scenario_settle();
    observe();
}

static void restart_one(void)
{
    struct sim_node *node = any_broker();
    unsigned life = node->life;
    was_down[node->id] = true;
    node_terminate(node);
    for (int steps = 0; node->life == life || node->broker == NULL; steps++) {
        world_require(steps < LIVENESS_STEPS, "node %d does not stop", node->id);
        scenario_step();
    }
    scenario_settle();
}

static void check_logs(const struct sim_node *node)
{
    static struct contents contents;
    int replicas = 0;
    for (int i = 0; i < scenario.partition_count; i++) {
        const struct partition *replica = scenario_replica_on(node, i);
        if (replica != NULL) {
            replicas++;
            scenario_read_log(node, replica->log, &contents);
            world_require(
                memcmp(contents.serials, observed[i].serials, sizeof observed[i].serials) == 0,
                "node %d lacks acknowledged records of partition %d", node->id, i);
        }
    }
    world_require(replicas > 0, "broker %d has no replica", node->id);
}

static void run_cluster(void)
{
    cluster_start(nodes, false, false, world.seed);
    cluster.controller_count = CONTROLLERS;
    cluster.rack_count = RACKS;
    scenario.partition_count = 2 * (nodes - CONTROLLERS);
    scenario.replication_factor = RACKS;
    scenario.acknowledged = acknowledged;
    scenario.caller.is_patient = true;
    for (int i = 0; i < nodes; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    observe();
    outage(any_broker()->id, nodes);
    for (int i = 0; i < ROLLED; i++) {
        restart_one();
    }
    observe();
    outage(CONTROLLERS + 1 + (int32_t)world_random(RACKS), RACKS);
    scenario_settle();
    for (int i = CONTROLLERS; i < nodes; i++) {
        check_logs(&cluster.nodes[i]);
    }
}

uint64_t large_cluster_run(uint64_t seed, int node_count, bool verbose)
{
    nodes = node_count;
    acknowledged_count = 0;
    memset(observed, 0, sizeof observed);
    scenario_run(seed, verbose, run_cluster);
    return acknowledged_count;
}
