/* One or three controllers, and three brokers. The controllers lose their disks or their journals
 * while all nodes have the same metadata, so nothing may be lost, and all checks of the main run
 * apply. The command loses its power at random operations. Afterwards the nodes start in a random
 * order, old controller disks among them, and some crash. */
#include "tests/sim/cluster/rollback/lost_controllers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/quorum/history_guard.h"
#include "broker/quorum/metadata_state.h"
#include "cli/recover.h"
#include "io/file_whole.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_file.h"

#define COPY_PATH "/copy"

enum { BROKERS = 3, MAX_OPERATIONS = 150, EARLY_STEPS = 80 };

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
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker == NULL || !world_chance(10)) {
            continue;
        }
        node_enter_place(node->id);
        enum recovery_verdict verdict = recovered_quorum_poll(node->broker);
        bool has_lost_power = sim_disk_crashed(); /* in a torn start, which ends the process */
        node_leave_place(node->id);
        if (has_lost_power) {
            continue;
        }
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
        node_leave_place(node->id);
    }
}

/* Controllers that have lost their journals run before the recovery, and elect no leader. */
static void start_too_early(const bool *has_lost_journal)
{
    for (int i = 0; i < cluster.controller_count; i++) {
        if (has_lost_journal[i]) {
            node_start(&cluster.nodes[i]);
        }
    }
    for (int step = 0; step < EARLY_STEPS; step++) {
        scenario_step();
        for (int i = 0; i < cluster.controller_count; i++) {
            const struct broker *broker = cluster.nodes[i].broker;
            const struct group *log = broker != NULL ? broker->metadata->group : NULL;
            world_require(log == NULL || !log->leads, "node %d leads without its journal", i + 1);
        }
    }
    for (int i = 0; i < cluster.controller_count; i++) {
        if (cluster.nodes[i].broker != NULL) {
            node_kill(&cluster.nodes[i], world_chance(2));
        }
        cluster.nodes[i].life++; /* ends a pending restart */
    }
}

static void lose_controllers(void)
{
    int controllers = cluster.controller_count;
    struct sim_node *first = &cluster.nodes[world_random((uint64_t)controllers)];
    struct sim_node *source = &cluster.nodes[controllers + world_random(BROKERS)];
    bool copies = world_chance(2) || controllers == 1;
    bool brokers_run = world_chance(2);
    bool has_lost_journal[NODES_MAX] = {false};
    char journal[FILE_PATH_MAX];
    snprintf(journal, sizeof journal, "%s", source->broker->dirs[METADATA_DIR].journal_path);
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        bool loses = i < controllers && (node == first ? copies : !world_chance(3));
        has_lost_journal[i] = loses && journals_lose(node, true);
        if (node->broker != NULL &&
            (i < controllers || !brokers_run || (copies && node == source))) {
            node_kill(node, world_chance(2));
        }
        if (loses && !has_lost_journal[i]) {
            node_lose_disk(node);
        }
    }
    if (world_chance(2) || controllers == 1) {
        start_too_early(has_lost_journal);
    }
    if (has_lost_journal[first->id - 1]) {
        node_lose_disk(first);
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
    for (int i = cluster.controller_count; i < cluster.count; i++) {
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
    for (int i = 0; i < cluster.count; i++) {
        size_t count;
        const struct raft_member *members =
            raft_members(cluster.nodes[i].broker->metadata->group->raft, &count);
        int voters = 0;
        for (size_t k = 0; k < count; k++) {
            voters += members[k].flags == RAFT_VOTER;
        }
        world_require(voters == cluster.controller_count, "node %d knows %d voters", i + 1, voters);
    }
}

static void run_cluster(void)
{
    memset(acked, 0, sizeof acked);
    int controllers = world_chance(3) ? 1 : 3;
    cluster_start(controllers + BROKERS, false, controllers == 1, world.seed);
    cluster.controller_count = controllers;
    scenario.replication_factor = BROKERS;
    scenario.acknowledged = acknowledged;
    scenario.stepped = restart_joining_nodes;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    for (uint64_t rounds = 1 + world_random(2); rounds > 0; rounds--) {
        for (int i = world_chance(2) ? cluster.count : 0; i < cluster.count; i++) {
            scenario_set_clock(&cluster.nodes[i]);
        }
        scenario_work(120, world_chance(2));
        scenario_settle();
        lose_controllers();
        int start = (int)world_random((uint64_t)cluster.count);
        for (int i = 0; i < cluster.count; i++) {
            struct sim_node *node = &cluster.nodes[(start + i) % cluster.count];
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
    if (choices_chance(seed, "lost controllers", 4)) {
        scenario_run(seed, verbose, run_cluster);
    }
}
