/* All nodes lose their power, or only their processes, while a cached topic is written. The cluster
 * returns by itself with equal replicas and a later leader epoch. It lacks at most the records of
 * the last flush.ms, and none after a crash of the processes. No replica is set aside. */
#include <inttypes.h>
#include <string.h>

#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

enum { FLUSH_MS = 1000, ROUNDS = 3 };

static struct {
    struct contents acked[PARTITIONS];
    uint64_t acked_ns[PARTITIONS][MAX_RECORDS];
    uint64_t terms[PARTITIONS];     /* of the latest acknowledgement */
    uint64_t cut_terms[PARTITIONS]; /* likewise, before the last cut */
    uint64_t cut_serial;
} state;

static void acknowledged(int64_t offset)
{
    int partition = scenario.partition;
    if (scenario.serial <= state.cut_serial) {
        return; /* the response was on the network */
    }
    world_require(scenario.term > state.cut_terms[partition], "the leader epoch has not risen");
    world_require(offset < MAX_RECORDS && state.acked[partition].serials[offset] == 0,
                  "offset %" PRId64 " is acknowledged twice", offset);
    state.acked[partition].serials[offset] = scenario.serial;
    state.acked_ns[partition][offset] = world.now_ns;
    state.terms[partition] = scenario.term;
}

static void forget_unsynced(void)
{
    for (int i = 0; i < PARTITIONS * MAX_RECORDS; i++) {
        if (world.now_ns - state.acked_ns[i % PARTITIONS][i / PARTITIONS] <
            (uint64_t)FLUSH_MS * MS_NS) {
            state.acked[i % PARTITIONS].serials[i / PARTITIONS] = 0;
        }
    }
}

static void check_partition(int partition)
{
    static struct contents first;
    static struct contents own;
    bool has_first = false;
    for (int i = 0; i < cluster.count; i++) {
        const struct partition *replica = scenario_replica_on(&cluster.nodes[i], partition);
        if (replica == NULL) {
            continue;
        }
        scenario_read_log(&cluster.nodes[i], replica->log, &own);
        first = has_first ? first : own;
        has_first = true;
        for (int at = 0; at < MAX_RECORDS; at++) {
            uint64_t acked = state.acked[partition].serials[at];
            world_require(own.serials[at] == (acked != 0 ? acked : first.serials[at]),
                          TOPIC "-%d, offset %d: node %d %s", partition, at, i + 1,
                          acked != 0 ? "lacks an acknowledged record" : "differs from another");
        }
    }
}

static void require_no_divergence(void)
{
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_tree *files = &cluster.nodes[i].disk->seen;
        for (size_t k = 0; k < files->count; k++) {
            world_require(strstr(files->names[k].path, "/diverged/") == NULL, "node %d has %s",
                          i + 1, files->names[k].path);
        }
    }
}

/* Stalled disks put the logs and journals of the nodes at different points. */
static void disturb(void)
{
    struct sim_node *node = &cluster.nodes[world_random((uint64_t)cluster.count)];
    if (node->disk_stall_ns + (uint64_t)FLUSH_MS * MS_NS < world.now_ns && world_chance(8)) {
        node->disk_stall_ns = world.now_ns + world_random(FLUSH_MS / 4) * MS_NS;
    }
}

static void cut(void)
{
    bool loses_power = !world_chance(3);
    int first = (int)world_random((uint64_t)cluster.count);
    for (int i = 0; i < cluster.count; i++) {
        node_kill(&cluster.nodes[i], loses_power);
    }
    if (loses_power) {
        forget_unsynced();
    }
    memcpy(state.cut_terms, state.terms, sizeof state.terms);
    state.cut_serial = scenario.serial;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[(first + i) % cluster.count]);
        scenario_work(world_chance(2) ? 3 : 60, false);
    }
}

static void run_cluster(void)
{
    static const int16_t factors[] = {1, 2, 3, 3, 3, 5};
    scenario.replication_factor = factors[world_random(sizeof factors / sizeof *factors)];
    scenario.acknowledged = acknowledged;
    cluster_start(scenario.replication_factor == 5 ? 5 : 3, false, false, world.seed);
    cluster.checkpoint_ms = chosen(CHOICE_CHECKPOINT_MS);
    cluster.journal_bytes = (uint64_t)chosen(CHOICE_JOURNAL_KIB) * 1024;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    scenario.logs_may_differ = true;
    for (int round = 0; round < ROUNDS; round++) {
        scenario.stepped = disturb;
        scenario_work(120, false);
        scenario.stepped = NULL;
        if (world_chance(2)) {
            scenario_set_clock(&cluster.nodes[world_random((uint64_t)cluster.count)]);
        }
        cut();
        scenario_settle();
        require_no_divergence();
        for (int i = 0; i < PARTITIONS; i++) {
            check_partition(i);
        }
    }
}

void power_cut_run(uint64_t seed, bool verbose)
{
    memset(&state, 0, sizeof state);
    caching_is_enabled = true;
    scenario_run(seed, verbose, run_cluster);
    caching_is_enabled = false;
}
