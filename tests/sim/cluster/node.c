/* Nodes: processes that start, are killed, paused and run when something is due.
 *
 * A journal's write and each job of the log writer take a while of virtual time; what a node has
 * done in memory is lost with its process, what it has on its disk as the simulated disk says.
 */
#include "tests/sim/cluster/node.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/core/group.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "server/disk_watchdog.h"
#include "server/storage_watch.h"
#include "features/all.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/dirs/journal_link.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/loop.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/settings.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"

enum { TURNS_MOST = 100000, WATCH_MS = 1000, SUPERVISOR_MS = 500 };
enum { EXIT_POLL_MS = 10 };

struct cluster cluster;
static struct sim_node *current;
static struct problem_table *problem_tables[NODES_MAX + 1];

struct sim_node *node_current(void)
{
    return current;
}

struct sim_node *node_find(int32_t id)
{
    return id >= 1 && id <= cluster.count ? &cluster.nodes[id - 1] : NULL;
}

struct partition *node_replica(const struct sim_node *node, const char *topic, int partition)
{
    const struct topic_image *image =
        node->broker != NULL ? metadata_topic(node->broker->shards[0].metadata, view_text(topic))
                             : NULL;
    if (image == NULL) {
        return NULL;
    }
    uint64_t id = topic_image_group(image, partition)->id;
    return replicas_partition(broker_shard_of(node->broker, id)->replicas, id, partition);
}

static void enter(struct sim_node *node)
{
    current = node;
    sim_disk_use(node->disk);
    problems_use(&problem_tables[node->id]);
    sim_clock_set(world.now_ns, node->wall_ahead_ms);
}

/* A machine whose power went while it wrote does nothing after this event. */
static void leave(void)
{
    struct sim_node *node = current;
    if (sim_disk_crashed() && node->broker != NULL && node->torn != NULL) {
        world_after(0, node->torn, node, node->life);
        node->torn = NULL;
    }
    check_blocks_turn_over();
    current = NULL;
    sim_disk_use(NULL);
}

static void run_node(struct sim_node *node);

const char *node_held_problem(const struct sim_node *node)
{
    problems_use(&problem_tables[node->id]);
    for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
        if (problem_is_held(kind)) {
            return problem_rows[kind].name;
        }
    }
    return NULL;
}

void node_enter_place(int place)
{
    struct sim_node *node = node_find(place);
    if (node != NULL) {
        enter(node);
        node->is_running = true;
    }
}

void node_leave_place(int place)
{
    struct sim_node *node = node_find(place);
    if (node != NULL) {
        leave();
        node->is_running = false;
        if (node->gathers_ns > world.now_ns) {
            node_wake(node, node->gathers_ns - world.now_ns);
        } else {
            run_node(node);
        }
    }
}

bool node_place_is_paused(int place)
{
    const struct sim_node *node = node_find(place);
    return node != NULL && node->is_paused;
}

bool node_place_is_off(int place)
{
    const struct sim_node *node = node_find(place);
    return node != NULL && node->is_off;
}

void __real_journal_submit_all(struct journal *journal, struct list *ops);
void __wrap_journal_submit_all(struct journal *journal, struct list *ops);
void __real_log_writer_submit(struct log_writer *writer, struct log_shard *shard,
                              struct log_job *job);
void __wrap_log_writer_submit(struct log_writer *writer, struct log_shard *shard,
                              struct log_job *job);

/* The linker puts these in front of the storage's own: so the node knows that there is work. */
void __wrap_journal_submit_all(struct journal *journal, struct list *ops)
{
    current->journal_has_work = true;
    for (struct list_link *link = list_first(ops); link != NULL; link = list_next(ops, link)) {
        struct journal_op *op = container_of(link, struct journal_op, link);
        check_blocks_submitted(op);
        check_strays_submitted(op);
        check_losses_submitted(op);
    }
    __real_journal_submit_all(journal, ops);
}

void __wrap_log_writer_submit(struct log_writer *writer, struct log_shard *shard,
                              struct log_job *job)
{
    current->writer_has_work = true;
    check_steps_submitted(job);
    __real_log_writer_submit(writer, shard, job);
}

enum status __real_journal_open(const struct journal_settings *settings,
                                const struct journal_handler *handler, struct journal **journal);
enum status __wrap_journal_open(const struct journal_settings *settings,
                                const struct journal_handler *handler, struct journal **journal);

/* In some seeds the journals' writes overlap, as on a disk with slow syncs. In some, old records
 * are erased often. */
enum status __wrap_journal_open(const struct journal_settings *settings,
                                const struct journal_handler *handler, struct journal **journal)
{
    struct journal_settings own = *settings;
    if (cluster.journal_bytes > 0) {
        own.size_bytes = cluster.journal_bytes; /* less than the configuration allows */
        own.file_bytes = cluster.journal_bytes / 8;
    }
    own.overlaps = chosen(CHOICE_OVERLAPPING_SYNCS);
    own.erase_interval_ms = chosen(CHOICE_EAGER_ERASURE) ? 1500 : own.erase_interval_ms;
    return __real_journal_open(&own, handler, journal);
}

/* Without threads, the reader pool's jobs are the writer's. */
void __wrap_log_writer_submit_read(struct log_writer *writer, struct log_shard *shard,
                                   struct log_job *job);
void __wrap_log_writer_submit_read(struct log_writer *writer, struct log_shard *shard,
                                   struct log_job *job)
{
    __wrap_log_writer_submit(writer, shard, job);
}

void __wrap_log_writer_submit_placed(struct log_writer *writer, struct log_shard *shard,
                                     struct log_job *job);
void __wrap_log_writer_submit_placed(struct log_writer *writer, struct log_shard *shard,
                                     struct log_job *job)
{
    __wrap_log_writer_submit(writer, shard, job);
}

static bool run_loops(struct sim_node *node)
{
    bool any = false;
    for (int i = 0; i < node->loop_count; i++) {
        any |= loop_run(&node->loops[i]);
    }
    return any;
}

static uint64_t disk_wait_ns(const struct sim_node *node)
{
    uint64_t wait_ns = (30 + world_random(node->disk_us)) * 1000;
    uint64_t stall_ns =
        node->disk_stall_ns > world.now_ns ? node->disk_stall_ns - world.now_ns : 0;
    return wait_ns + stall_ns;
}

/* The real log writer waits for a descriptor, so a shortage fails only what the shards open. */
static struct sim_lookup_fault spare_writers(const struct sim_node *node)
{
    const struct sim_lookup_fault fault = sim_disk_fail_lookups((struct sim_lookup_fault){0});
    if (node->writers_fail_lookups) {
        sim_disk_fail_lookups(fault);
    }
    return fault;
}

static void journal_turn(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life != life || node->broker == NULL) {
        return;
    }
    node->journal_due = false;
    if (node->is_paused) {
        node->missed = true;
        return;
    }
    enter(node);
    node->journal_has_work = false;
    node->journal_turns++;
    const struct sim_lookup_fault fault = spare_writers(node);
    bool any = false;
    for (int i = 0; i < node->broker->dir_count; i++) {
        struct journal *journal = node->broker->dirs[i].journal;
        any |= journal != NULL && !dirs_is_hung(node, i) &&
               journal_run_once(journal, world.now_ns / MS_NS);
    }
    sim_disk_fail_lookups(fault);
    leave();
    if (any) {
        node->journal_has_work = true;
        world_note(3);
        run_node(node);
    }
}

static void writer_turn(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life != life || node->broker == NULL) {
        return;
    }
    node->writer_due = false;
    if (node->is_paused) {
        node->missed = true;
        return;
    }
    enter(node);
    node->writer_has_work = false;
    const struct sim_lookup_fault fault = spare_writers(node);
    bool any = false;
    for (int i = 0; i < node->broker->dir_count; i++) {
        any |= !dirs_is_hung(node, i) &&
               log_writer_run_once(node->broker->dirs[i].writer, clock_wall_ms());
    }
    sim_disk_fail_lookups(fault);
    leave();
    if (any) {
        node->writer_has_work = true;
        world_note(4);
        run_node(node);
    }
}

static void run_node(struct sim_node *node)
{
    if (node->broker == NULL) {
        return;
    }
    if (node->is_paused) {
        node->missed = true;
        return;
    }
    if (node->gathers_ns > world.now_ns) {
        node->run_ns = UINT64_MAX;
        node_wake(node, node->gathers_ns - world.now_ns);
        return;
    }
    enter(node);
    node->is_running = true;
    node->run_ns = UINT64_MAX;
    int turns = 0;
    while (run_loops(node)) {
        world_require(++turns < TURNS_MOST, "node %d does not come to rest", node->id);
    }
    node->is_running = false;
    uint64_t next_ns = UINT64_MAX;
    for (int i = 0; i < node->loop_count; i++) {
        uint64_t loop_ns = loop_next_ns(&node->loops[i]);
        next_ns = loop_ns < next_ns ? loop_ns : next_ns;
    }
    leave();
    node_wake(node, next_ns > world.now_ns ? next_ns - world.now_ns : 0);
    if (!node->journal_due && node->journal_has_work) {
        node->journal_due = true;
        world_after(disk_wait_ns(node), journal_turn, node, node->life);
    }
    if (!node->writer_due && node->writer_has_work) {
        node->writer_due = true;
        uint64_t stall_ns =
            node->logs_stall_ns > world.now_ns ? node->logs_stall_ns - world.now_ns : 0;
        world_after(disk_wait_ns(node) + stall_ns, writer_turn, node, node->life);
    }
}

static void call_later(struct sim_node *node, uint64_t at_ns);

/* It may come before there is anything to do. */
static void run_due(void *context, uint64_t unused)
{
    struct sim_node *node = context;
    (void)unused;
    node->call_ns = UINT64_MAX;
    if (node->run_ns > world.now_ns) {
        call_later(node, node->run_ns);
    } else {
        run_node(node);
    }
}

static void call_later(struct sim_node *node, uint64_t at_ns)
{
    node->call_ns = at_ns;
    world_alarm((size_t)node->id - 1, at_ns - world.now_ns, run_due, node);
}

void node_wake(struct sim_node *node, uint64_t wait_ns)
{
    uint64_t at_ns = world.now_ns + wait_ns;
    if (node->is_running || node->broker == NULL || node->run_ns <= at_ns) {
        return;
    }
    node->run_ns = at_ns;
    if (at_ns < node->call_ns) {
        call_later(node, at_ns);
    }
}

/* Nothing calls it any more. */
static void forget_calls(struct sim_node *node)
{
    node->run_ns = UINT64_MAX;
    node->call_ns = UINT64_MAX;
    world_alarm_off((size_t)node->id - 1);
}

void cluster_start(int count, bool changes_voters, bool has_one_voter, uint64_t seed)
{
    assert(count <= NODES_MAX);
    memset(&cluster, 0, sizeof cluster);
    cluster.count = count;
    cluster.changes_voters = changes_voters;
    cluster.has_one_voter = has_one_voter;
    for (int i = 0; i < count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        node->id = i + 1;
        node->disk_us = 300;
        node->disk = sim_disk_new(seed + (uint64_t)i);
        settings_draw(node);
    }
    if (changes_voters) {
        settings_format_first(chosen(CHOICE_FIRST_VOTERS));
    }
}

int cluster_broker_count(void)
{
    return cluster.count - cluster.controller_count;
}

void cluster_end(void)
{
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker != NULL) {
            node_kill(node, false);
        }
        sim_disk_free(node->disk);
        if (node->absent_disk != NULL) {
            sim_disk_free(node->absent_disk);
        }
        config_free(node->config);
    }
}

/* Ends the process; with `vanishes` the machine, with `loses` what was not synced may be lost. */
static void end_process(struct sim_node *node, bool vanishes, bool loses)
{
    assert(node->broker != NULL);
    node->is_running = true; /* what its end wants to do is not done */
    if (vanishes) {
        network_place_vanished(node->id);
    } else {
        network_place_died(node->id);
    }
    node->is_off = vanishes;
    node->lost_disk |= dirs_has_offline(node); /* a rebuild may have begun */
    enter(node);
    sim_disk_crash();
    broker_stop(node->broker);
    broker_free(node->broker);
    node->broker = NULL;
    node->torn = NULL;
    node->hung_dirs = 0;
    if (!loses || !caching_lose_tail(node)) {
        sim_disk_keep();
    }
    sim_disk_restart();
    leave();
    node->is_running = false;
    node->is_paused = false;
    node->missed = false;
    node->gathers_ns = 0;
    node->life++;
    forget_calls(node);
}

/* As the real process does: when its disk had failed and takes writes again it starts anew, and
 * when it stood alone and others came. What was written and not synced when a disk failed may be
 * lost, though the machine goes on. */
static void watch_storage(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life != life || node->broker == NULL) {
        return;
    }
    world_after((uint64_t)WATCH_MS * MS_NS, watch_storage, node, life);
    if (node->is_paused) {
        return;
    }
    enter(node);
    disk_watchdog_check(node->broker);
    bool again = storage_watch_recovered(node->broker) || cluster_is_joined(node->broker) ||
                 dirs_need_restart(node);
    bool failed = atomic_load(&node->broker->storage_failure) == STATUS_IO;
    leave();
    check_histories(node);
    check_metadata_goes_on(node);
    if (again) {
        world_say("node %d starts again: its disk takes writes, or it is alone no more", node->id);
        end_process(node, false, failed && world_chance(2));
        node_start(node);
    }
}

static void supervisor_starts(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && node->broker == NULL && !node->is_away) {
        node_start(node);
    }
}

/* It could not start on its disk: the process ends, and its supervisor tries again. */
static void start_failed(struct sim_node *node, enum status status, bool is_torn)
{
    world_say("node %d does not start: %s", node->id, status_text(status));
    bool found_nobody = cluster.changes_voters && status == STATUS_CLOSED;
    bool is_injected =
        status == STATUS_IO || status == STATUS_NO_SPACE || status == STATUS_NO_FILES;
    world_require(found_nobody || is_torn || (node->bad_disk && is_injected),
                  "node %d does not start: %s", node->id, status_text(status));
    end_process(node, false, is_torn && world_chance(2));
    world_after((uint64_t)SUPERVISOR_MS * MS_NS, supervisor_starts, node, node->life);
}

/* Those that need no threads of their own. */
static const struct node_feature *const simulated[] = {
    &backup_feature, &balance_feature, &consumption_feature, &queues_feature, &mqtt_feature};
static const struct feature_list features = {simulated, sizeof simulated / sizeof(void *)};

void node_start(struct sim_node *node)
{
    assert(node->broker == NULL);
    node->life++;
    node->start_ns = world.now_ns;
    node->loop_count = 0;
    forget_calls(node);
    node->journal_due = false;
    node->writer_due = false;
    node->journal_has_work = true;
    node->writer_has_work = true;
    node->is_paused = false;
    node->is_off = false;
    world_say("node %d starts (life %u)", node->id, node->life);
    enter(node);
    node->is_running = true;
    settings_make(node);
    node->broker = broker_new(node->config, &features, false);
    journals_tear_start(node);
    enum status status = broker_open(node->broker);
    bool is_torn = sim_disk_crashed();
    if (status == STATUS_OK && node->admitted_bytes > 0) {
        node->broker->admission->usual_bytes = node->admitted_bytes;
    }
    node->is_running = false;
    leave();
    if (status != STATUS_OK) {
        start_failed(node, status, is_torn);
        return;
    }
    /* The clients are too few for a real backlog, so with eager-runs a small one is a load. */
    for (int i = 0; i < node->broker->shard_count && chosen(CHOICE_EAGER_RUNS); i++) {
        struct replicas *replicas = node->broker->shards[i].replicas;
        for (int d = 0; d < replicas->dir_count; d++) {
            replicas->dirs[d].runs.loaded_bytes = 1;
        }
    }
    world_after((uint64_t)WATCH_MS * MS_NS, watch_storage, node, node->life);
    node_wake(node, 0);
    network_look_again();
}

void node_kill(struct sim_node *node, bool power)
{
    world_say("node %d is killed%s", node->id, power ? ", with its power" : "");
    end_process(node, power, power);
}

/* The process exits when all its loops have ended. */
static void watch_shutdown(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life != life || node->broker == NULL) {
        return;
    }
    bool has_ended = !node->is_paused;
    for (int i = 0; i < node->broker->shard_count; i++) {
        has_ended &= node->broker->shards[i].stopping;
    }
    if (!has_ended) {
        world_after((uint64_t)EXIT_POLL_MS * MS_NS, watch_shutdown, node, life);
        return;
    }
    world_say("node %d exits", node->id);
    end_process(node, false, false);
    world_after((uint64_t)SUPERVISOR_MS * MS_NS, supervisor_starts, node, node->life);
}

void node_terminate(struct sim_node *node)
{
    if (node->broker == NULL || node->broker->stopping) {
        return;
    }
    world_say("node %d gets SIGTERM", node->id);
    enter(node);
    broker_begin_shutdown(node->broker);
    leave();
    node_wake(node, 0);
    world_after((uint64_t)EXIT_POLL_MS * MS_NS, watch_shutdown, node, node->life);
}

void node_fill_disk(struct sim_node *node, uint64_t room_bytes)
{
    enter(node);
    node->bad_disk = true;
    sim_disk_set_capacity(sim_disk_used() + room_bytes);
    leave();
}

void node_break_disk(struct sim_node *node)
{
    enter(node);
    node->bad_disk = true;
    sim_disk_set_failing(true);
    leave();
}

void node_break_reads(struct sim_node *node, bool part)
{
    enter(node);
    size_t count = 0;
    while (part && sim_disk_file_name(count) != NULL) {
        count++;
    }
    node->bad_disk = true;
    sim_disk_set_reads_failing(count == 0);
    if (count > 0) {
        const char *path = sim_disk_file_name(world_random(count));
        uint64_t size = sim_disk_file_size(path);
        uint64_t from = size == 0 ? 0 : world_random(size);
        world_say("node %d: %s cannot be read from byte %" PRIu64 " on", node->id, path, from);
        sim_disk_spoil(path, from, from + 1 + world_random(4096));
    }
    leave();
}

void node_mend_disk(struct sim_node *node)
{
    enter(node);
    node->bad_disk = false;
    sim_disk_set_reads_failing(false);
    sim_disk_fail_lookups((struct sim_lookup_fault){0});
    sim_disk_spoil(NULL, 0, 0);
    sim_disk_set_failing(false);
    sim_disk_set_capacity(0);
    leave();
}

void node_tear(struct sim_node *node, uint64_t operations,
               void (*torn)(void *context, uint64_t life))
{
    assert(node->broker != NULL);
    enter(node);
    node->torn = torn;
    sim_disk_crash_after((int64_t)operations);
    leave();
}

void node_lose_disk(struct sim_node *node)
{
    assert(node->broker == NULL);
    world_say("node %d loses its disk", node->id);
    enter(node);
    sim_disk_reset(world_random(UINT32_MAX));
    check_losses_disk_lost(node->id);
    copies_destroy(node, ALL_DIRS, DESTROYED_DISK);
    node->lost_disk = node->lost_metadata = true;
    leave();
}

void __real_unsaved_allow(struct log_shard *shard, size_t min_jobs);
void __wrap_unsaved_allow(struct log_shard *shard, size_t min_jobs);

/* The logs are too few for a large round, so with large-rounds every sync counts as one. */
void __wrap_unsaved_allow(struct log_shard *shard, size_t min_jobs)
{
    __real_unsaved_allow(shard, min_jobs != SIZE_MAX && chosen(CHOICE_LARGE_ROUNDS) ? 0 : min_jobs);
}

bool node_is_checkpoint(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    return strcmp(name, "checkpoint") == 0 || strcmp(name, CHECKPOINT_STORE_NAME) == 0;
}

bool node_needs_at_start(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    return strcmp(name, JOURNAL_LOCATION_NAME) == 0 || strcmp(name, JOURNAL_IDENTITY_NAME) == 0;
}

void node_lose_checkpoint(struct sim_node *node, const char *path)
{
    node->lost_disk = true;
    if (strstr(path, "/groups/0/") != NULL) {
        node->lost_metadata = true;
    } else { /* a replica that has just moved between directories has a file of its own */
        copies_destroy(node, dirs_index_of(path), DESTROYED_CHECKPOINT);
    }
}

static void rot(const char *path)
{
    uint64_t size = sim_disk_file_size(path);
    sim_disk_flip(path, size / 2 + world_random(size / 2 + 1), (unsigned)world_random(8));
}

/* In its second half, where it does not turn into one of a later version. */
void node_rot_checkpoint(struct sim_node *node, bool may_hit_metadata)
{
    const char *path;
    size_t count = 0;
    assert(node->broker == NULL);
    enter(node);
    for (size_t i = 0; (path = sim_disk_file_name(i)) != NULL; i++) {
        count += node_is_checkpoint(path);
    }
    size_t chosen = (size_t)world_random(count + 1); /* none, if it is the last one */
    chosen = world_chance(3) ? 0 : chosen;           /* the first one is the metadata's */
    for (size_t i = 0; (path = sim_disk_file_name(i)) != NULL; i++) {
        if (node_is_checkpoint(path) && chosen-- == 0 &&
            (may_hit_metadata || strstr(path, CHECKPOINT_STORE_NAME) != NULL)) {
            char copy[FILE_PATH_MAX];
            const char *name = strrchr(path, '/') + 1;
            file_path_format(copy, "%.*s" CHECKPOINT_STORE_COPY_NAME, (int)(name - path), path);
            world_say("node %d: %s rots", node->id, path);
            node_lose_checkpoint(node, path);
            rot(path);
            if (strcmp(name, CHECKPOINT_STORE_NAME) == 0 && !world_chance(4)) {
                rot(copy);
            }
            break;
        }
    }
    leave();
}

void node_pause(struct sim_node *node, bool paused)
{
    world_say("node %d %s", node->id, paused ? "is paused" : "goes on");
    node->is_paused = paused;
    if (!paused) {
        bool gathers = world_chance(2);
        node->gathers_ns = gathers ? world.now_ns + NETWORK_LOOK_AGAIN_MS * (uint64_t)MS_NS : 0;
        network_look_again();
    }
    if (!paused && node->missed) {
        node->missed = false;
        node->run_ns = UINT64_MAX;
        node_wake(node, 0);
    }
}
