/* Each disk is copied at its own time while records are written and leaders change. All nodes then
 * return from the copies in a random order, and some crash again. In the end the replicas are equal
 * and in the ISR, have every record that was acknowledged after the restore, and have kept aside
 * the records that they gave up. */
#include "tests/sim/cluster/rollback/rollback.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/quorum/history_guard.h"
#include "storage/log_dir.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/losses/absent_disk.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

struct volume_snapshot {
    struct sim_disk *disk;
    struct contents logs[PARTITIONS]; /* up to committed_end */
};

static struct {
    uint64_t max_terms[PARTITIONS]; /* in any snapshot */
    struct contents acked[PARTITIONS];
    struct volume_snapshot snapshots[NODES_MAX];
} state;

bool rollback_has_happened;

static void acknowledged(int64_t offset)
{
    if (!rollback_has_happened) {
        return;
    }
    world_require(scenario.term > state.max_terms[scenario.partition],
                  "a leader has a term from before the restore");
    world_require(offset < MAX_RECORDS && state.acked[scenario.partition].serials[offset] == 0,
                  "offset %" PRId64 " is acknowledged twice after the restore", offset);
    state.acked[scenario.partition].serials[offset] = scenario.serial;
}

/* As the manual says, a node that stops for its metadata log starts again empty. */
static void replace_stopped_nodes(void)
{
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker != NULL && history_guard_must_stop(node->broker)) {
            world_require(rollback_has_happened, "node %d stops without a cause", node->id);
            node_kill(node, false);
            node_lose_disk(node);
            memset(state.snapshots[i].logs, 0, sizeof state.snapshots[i].logs);
            node_start(node);
        }
    }
}

/* Disks ------------------------------------------------------------------------------------- */

static bool has_had_runs(const struct sim_disk *disk, int32_t partition)
{
    char marker[64];
    bool is_found = false;
    snprintf(marker, sizeof marker, "/" TOPIC "-%d/placed", partition);
    for (size_t i = 0; i < disk->seen.count && !is_found; i++) {
        is_found = strstr(disk->seen.names[i].path, marker) != NULL;
    }
    return is_found;
}

/* Below this offset the disk shows that the records are committed. A placed batch is synced before
 * its commit, so in a log that has had one, recovery trusts only what a checkpoint covers. */
static int64_t committed_end(const struct sim_node *node, const struct partition *replica)
{
    const struct group *group = replica->group;
    struct checkpoint checkpoint;
    int64_t end = 0;
    if (!placing_exists(group, 0) && !has_had_runs(node->disk, replica->number)) {
        return partition_log_synced(replica->log);
    }
    node_enter_place(node->id);
    struct checkpoint_store *store = log_dir_checkpoints(group->dir->data->log_dir);
    if (checkpoint_store_read(store, group->id, &checkpoint) == STATUS_OK) {
        const struct checkpoint_partition *known =
            checkpoint_find(&checkpoint, group->topic->id, replica->number);
        end = known != NULL ? known->next_offset : 0;
        checkpoint_free(&checkpoint);
    }
    node_leave_place(node->id);
    world_say("partition %d has placed batches from offset %" PRId64, replica->number, end);
    return end;
}

static void take_snapshot(const struct sim_node *node)
{
    struct volume_snapshot *snapshot = &state.snapshots[node->id - 1];
    world_say("the disk of node %d is copied", node->id);
    snapshot->disk = absent_disk_copy(node->disk);
    for (int i = 0; i < PARTITIONS; i++) {
        const struct partition *replica = scenario_replica_on(node, i);
        if (replica != NULL) {
            uint64_t term = raft_term(replica->group->raft);
            state.max_terms[i] = term > state.max_terms[i] ? term : state.max_terms[i];
            scenario_read_log(node, replica->log, &snapshot->logs[i]);
            for (int64_t at = committed_end(node, replica); at < MAX_RECORDS; at++) {
                snapshot->logs[i].serials[at] = 0;
            }
        }
    }
}

static void roll_back(void)
{
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        node_kill(node, false);
        sim_disk_free(node->disk);
        node->disk = state.snapshots[i].disk;
    }
    for (int i = 0; i < 10000 / STEP_MS; i++) {
        scenario_step();
    }
    world_say("all disks are rolled back");
    rollback_has_happened = scenario.logs_may_differ = true;
    check_end();
    check_start();
}

static void check_partition(int partition)
{
    static struct contents first;
    static struct contents own;
    scenario_read_log(cluster.nodes, scenario_replica_on(cluster.nodes, partition)->log, &first);
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        scenario_read_log(node, scenario_replica_on(node, partition)->log, &own);
        for (int at = 0; at < MAX_RECORDS; at++) {
            uint64_t acked = state.acked[partition].serials[at];
            uint64_t old = state.snapshots[i].logs[partition].serials[at];
            const char *fault = NULL;
            if (acked != 0 && own.serials[at] != acked) {
                fault = "lacks a record that was acknowledged after the restore";
            } else if (own.serials[at] != first.serials[at]) {
                fault = "differs from node 1";
            } else if (old != 0 && old != own.serials[at] &&
                       !scenario_is_kept_aside(node->disk, old)) {
                fault = "has deleted a record of its snapshot";
            }
            world_require(fault == NULL, TOPIC "-%d, offset %d: node %d %s", partition, at,
                          node->id, fault);
        }
    }
}

static void shuffle(struct sim_node *order[NODES_MAX], int count)
{
    for (int i = 0; i < count; i++) {
        int other = (int)world_random((uint64_t)i + 1);
        order[i] = order[other];
        order[other] = &cluster.nodes[i];
    }
}

static void run_cluster(void)
{
    int count = world_chance(4) ? 5 : 3;
    cluster_start(count, false, false, world.seed);
    scenario.replication_factor = (int16_t)count;
    scenario.acknowledged = acknowledged;
    scenario.stepped = replace_stopped_nodes;
    struct sim_node *order[NODES_MAX] = {0};
    bool changes_metadata = world_chance(4); /* a restarted node registers again */
    for (int i = 0; i < count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    shuffle(order, count);
    for (int i = 0; i < count; i++) {
        scenario_work(160, changes_metadata);
        take_snapshot(order[i]);
    }
    roll_back();
    if (world_chance(2)) { /* else the oldest snapshot starts first, which is the worst order */
        shuffle(order, count);
    }
    for (int i = 0; i < count; i++) {
        node_start(order[i]);
        scenario_work(world_chance(4) ? 3 : 120, world_chance(2));
    }
    scenario_settle();
    scenario_work(20, false);
    scenario_settle();
    for (int i = 0; i < PARTITIONS; i++) {
        check_partition(i);
    }
}

void rollback_run(uint64_t seed, bool verbose)
{
    if (!choices_chance(seed, "rollback", 4)) {
        return;
    }
    memset(&state, 0, sizeof state);
    scenario_run(seed, verbose, run_cluster);
    rollback_has_happened = false;
}
