/* The loss comes while all nodes have the same metadata, so nothing may be lost. The command loses
 * its power at random operations. Afterwards the nodes start in a random order, old controller
 * disks among them, and some crash. */
#include "tests/sim/cluster/losses/lost_controllers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/quorum/history_guard.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/group.h"
#include "cli/recover.h"
#include "io/file_whole.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/waits.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_file.h"

#define COPY_PATH "/copy"

enum { MAX_OPERATIONS = 150, STEP_MS = 50, EARLY_STEPS = 80, MAX_WAIT_MS = 2000 };

/* Stands in for the main thread of a real process, until the run ends. */
static void restart_joining_nodes(void *, uint64_t)
{
    world_after((uint64_t)STEP_MS * MS_NS, restart_joining_nodes, NULL, 0);
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker == NULL || node->is_paused || !world_chance(10)) {
            continue;
        }
        node_enter_place(node->id);
        enum recovery_verdict verdict = recovered_quorum_poll(node->broker);
        bool has_lost_power = sim_disk_crashed(); /* in a torn start, which ends the process */
        node_leave_place(node->id);
        if (has_lost_power) {
            continue;
        }
        world_require((verdict != RECOVERY_STOP || node->bad_disk) &&
                          !history_guard_must_stop(node->broker),
                      "node %d stops, although no metadata was lost", node->id);
        if (verdict == RECOVERY_RESTART || verdict == RECOVERY_STOP) {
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
        run_for(STEP_MS);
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
    }
}

static void lose_controllers(void)
{
    int controllers = cluster.controller_count;
    struct sim_node *first = &cluster.nodes[world_random((uint64_t)controllers)];
    struct sim_node *source = node_find(client_any_node());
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
        node->is_away = node->broker == NULL;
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
    run_for(world_random(MAX_WAIT_MS));
    if (copies) {
        copy_directory(source, journal, first);
        first->has_had_flips |= source->has_had_flips; /* the files are copied as they are */
    }
    world_say("node %d is recovered%s", first->id, copies ? " from a broker" : "");
    run_command(first, copies ? COPY_PATH : NULL);
    first->is_away = false;
    node_start(first);
}

static const struct group *metadata_of(const struct sim_node *node)
{
    const struct broker *broker = node->broker;
    bool is_there = broker != NULL && broker->serving && group_is_online(broker->metadata->group) &&
                    broker->metadata->group->recovery.loss == NULL;
    return is_there ? broker->metadata->group : NULL;
}

static bool have_same_metadata(void)
{
    const struct group *first = metadata_of(cluster.nodes);
    bool are_same = first != NULL;
    for (int i = 0; i < cluster.count && are_same; i++) {
        const struct group *own = metadata_of(&cluster.nodes[i]);
        uint64_t last = raft_last_index(first->raft);
        are_same = own != NULL && raft_last_index(own->raft) == last &&
                   raft_durable_index(own->raft) == last && own->applied_index == last;
    }
    return are_same;
}

static bool are_all_voters(void)
{
    bool are_voters = have_same_metadata();
    for (int i = 0; i < cluster.count && are_voters; i++) {
        size_t count;
        const struct raft_member *members =
            raft_members(metadata_of(&cluster.nodes[i])->raft, &count);
        int voters = 0;
        for (size_t k = 0; k < count; k++) {
            voters += members[k].flags == RAFT_VOTER;
        }
        are_voters = voters == cluster.controller_count;
    }
    return are_voters;
}

void lost_controllers_inject(void)
{
    require_soon(have_same_metadata, tell_whole, "the nodes do not get the same metadata");
    if (!limits_allow_lost_copy()) {
        return;
    }
    restart_joining_nodes(NULL, 0);
    lose_controllers();
    int start = (int)world_random((uint64_t)cluster.count);
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[(start + i) % cluster.count];
        run_for(world_chance(2) ? 0 : world_random(MAX_WAIT_MS));
        node->is_away = false;
        if (node->broker != NULL && world_chance(6)) {
            node_kill(node, world_chance(2));
        }
        if (node->broker == NULL) {
            node_start(node);
        }
    }
    require_soon(are_all_voters, tell_whole, "a controller does not join the recovered quorum");
}
