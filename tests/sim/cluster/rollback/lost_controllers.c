/* Three controllers and three brokers. The controllers fail while all nodes have the same metadata,
 * so nothing may be lost, and all checks of the main run apply. The command loses its power at
 * random operations. Afterwards the nodes start in a random order, old controller disks among them,
 * and some crash. */
#include "tests/sim/cluster/rollback/lost_controllers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/quorum/history_guard.h"
#include "broker/quorum/metadata_state.h"
#include "broker/quorum/recovery/recovery_file.h"
#include "cli/recover.h"
#include "io/file_whole.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_file.h"

#define COPY_PATH "/copy"

enum { CONTROLLERS = 3, NODES = 6, MAX_OPERATIONS = 150 };

static struct contents acked[PARTITIONS];

static void acknowledged(int64_t offset)
{
    world_require(offset < MAX_RECORDS && acked[scenario.partition].serials[offset] == 0,
                  "offset %" PRId64 " is acknowledged twice", offset);
    acked[scenario.partition].serials[offset] = scenario.serial;
}

/* Stands in for the main thread of a real process. */
static void restart_joining_nodes(void)
{
    for (int i = 0; i < NODES; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker == NULL || !world_chance(10)) {
            continue;
        }
        node_enter_place(node->id);
        enum recovery_verdict verdict = recovered_quorum_poll(node->broker);
        node_leave_place(node->id);
        world_require(verdict != RECOVERY_STOP && !history_guard_must_stop(node->broker),
                      "node %d stops, although no metadata was lost", node->id);
        if (verdict == RECOVERY_RESTART) {
            node_kill(node, world_chance(4));
            node_start(node);
        }
    }
}

/* Copies the broker's metadata directory to COPY_PATH on the controller's disk, and its journal's
 * folder into that. */
static void copy_directory(const struct sim_node *from, const char *journal,
                           const struct sim_node *to)
{
    const struct sim_tree *tree = &from->disk->seen;
    node_enter_place(to->id);
    for (size_t i = 0; i < tree->count; i++) {
        const struct sim_name *name = &tree->names[i];
        const char *rest = strstr(name->path, "/journal-");
        if (strncmp(name->path, "/data", strlen("/data")) == 0) {
            rest = name->path + strlen("/data");
        } else if (strncmp(name->path, journal, strlen(journal)) != 0) {
            continue;
        }
        char path[FILE_PATH_MAX];
        size_t size = name->inode->is_directory ? 0 : name->inode->seen.size;
        uint8_t *bytes = memory_new(size + 1);
        snprintf(path, sizeof path, COPY_PATH "%s", rest);
        if (size > 0) {
            sim_image_get(&name->inode->seen, 0, bytes, size);
        }
        enum status status = name->inode->is_directory
                                 ? file_make_path(path)
                                 : file_replace(path, (struct view){bytes, size}, true);
        world_require(status == STATUS_OK, "cannot copy %s", name->path);
        free(bytes);
    }
    node_leave_place(to->id);
}

/* A crash in the last sync of a copy may leave it complete. */
static bool is_recovered(void)
{
    struct history_recovery recovery;
    enum recovery_state state;
    return recovery_file_read("/data", &recovery, &state) == STATUS_OK && recovery.time_ms > 0 &&
           state == RECOVERY_COMPLETE;
}

/* The operator repeats the command until it exits with 0. */
static void run_command(const struct sim_node *node, const char *from)
{
    const struct recover_settings settings = {
        .cluster_id = config_string(node->config, CONFIG_CLUSTER_ID),
        .from = from,
        .accepts_loss = true,
    };
    FILE *const output = stdout;
    FILE *const errors = stderr;
    for (int status = 1; status != 0;) {
        char *said = NULL;
        size_t length = 0;
        node_enter_place(node->id);
        sim_disk_crash_after(world_chance(3) ? -1 : (int64_t)world_random(MAX_OPERATIONS));
        stdout = stderr = open_memstream(&said, &length);
        status = recover_run(node->config, &settings);
        fclose(stdout);
        stdout = output;
        stderr = errors;
        world_require(status == 0 || sim_disk_crashed(), "ottla recover fails: %s", said);
        free(said);
        sim_disk_crash();
        sim_disk_restart();
        status = from != NULL && is_recovered() ? 0 : status;
        node_leave_place(node->id);
    }
}

static void lose_controllers(void)
{
    struct sim_node *first = &cluster.nodes[world_random(CONTROLLERS)];
    struct sim_node *source = &cluster.nodes[CONTROLLERS + world_random(NODES - CONTROLLERS)];
    bool copies = world_chance(2);
    bool brokers_run = world_chance(2);
    char journal[FILE_PATH_MAX];
    snprintf(journal, sizeof journal, "%s", source->broker->dirs[METADATA_DIR].journal_path);
    for (int i = 0; i < NODES; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (i < CONTROLLERS || !brokers_run || (copies && node == source)) {
            node_kill(node, world_chance(2));
        }
        if (i < CONTROLLERS && (node == first ? copies : !world_chance(3))) {
            node_lose_disk(node);
        }
    }
    scenario_work(40, false);
    if (copies) {
        copy_directory(source, journal, first);
    }
    world_say("node %d is recovered%s", first->id, copies ? " from a broker" : "");
    run_command(first, copies ? COPY_PATH : NULL);
    node_start(first);
    scenario_work(world_chance(2) ? 1 : 40, false);
}

static void check_partition(int partition)
{
    static struct contents own;
    for (int i = CONTROLLERS; i < NODES; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        scenario_read_log(node, scenario_replica_on(node, partition)->log, &own);
        for (int at = 0; at < MAX_RECORDS; at++) {
            uint64_t serial = acked[partition].serials[at];
            world_require(serial == 0 || own.serials[at] == serial,
                          TOPIC "-%d has lost offset %d on node %d", partition, at, node->id);
        }
    }
}

static void check_voters(void)
{
    for (int i = 0; i < NODES; i++) {
        size_t count;
        const struct raft_member *members =
            raft_members(cluster.nodes[i].broker->metadata->group->raft, &count);
        int voters = 0;
        for (size_t k = 0; k < count; k++) {
            voters += members[k].flags == RAFT_VOTER;
        }
        world_require(voters == CONTROLLERS, "node %d knows %d voters", i + 1, voters);
    }
}

static void run_cluster(void)
{
    memset(acked, 0, sizeof acked);
    cluster_start(NODES, false, false, world.seed);
    cluster.controller_count = CONTROLLERS;
    scenario.replication_factor = NODES - CONTROLLERS;
    scenario.acknowledged = acknowledged;
    scenario.stepped = restart_joining_nodes;
    for (int i = 0; i < NODES; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    for (uint64_t rounds = 1 + world_random(2); rounds > 0; rounds--) {
        for (int i = world_chance(2) ? NODES : 0; i < NODES; i++) {
            scenario_set_clock(&cluster.nodes[i]);
        }
        scenario_work(120, world_chance(2));
        scenario_settle();
        lose_controllers();
        for (uint64_t i = 0, start = world_random(NODES); i < NODES; i++) {
            struct sim_node *node = &cluster.nodes[(start + i) % NODES];
            if (node->broker == NULL) {
                node_start(node);
                scenario_work(world_chance(2) ? 1 : 40, world_chance(2));
            }
        }
        scenario_settle();
        scenario_work(20, false);
        scenario_settle();
        check_voters();
        for (int i = 0; i < PARTITIONS; i++) {
            check_partition(i);
        }
    }
}

void lost_controllers_run(uint64_t seed, bool verbose)
{
    if ((seed / 8 + 2) % 4 == seed % 4) {
        scenario_run(seed, verbose, run_cluster);
    }
}
