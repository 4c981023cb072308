/* Everything here runs from the tick, never inside a step or a callback of the replica. */
#include "broker/replica/recovery/offline.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/lag.h"
#include "broker/replica/caching/held_batches.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/recovery/ask_leader.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/recovery/group_reopen.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "io/problems.h"

enum { VISIT_MS = 1000 };

struct barrier {
    struct log_job job;
    struct group *group;
};

/* Each visit renews the report, so it names a replica that is still offline. */
static void move_to(struct group *group, struct list *list)
{
    struct replicas *replicas = group->shard->replicas;
    if (list_contains(&group->offline.link)) {
        list_remove(&group->offline.link);
    } else {
        atomic_fetch_add(&replicas->offline.count, 1);
    }
    list_push_back(list, &group->offline.link);
    problem_hold(PROBLEM_OFFLINE_REPLICAS,
                 ABOUT(replicas, VIEW_LITERAL("replicas"),
                       .topic = group->topic != NULL ? group->topic->name : VIEW_NULL),
                 "Replicas whose files cannot be used: %d, such as %s (%s).",
                 replicas_count_offline(group->shard->broker), GROUP_LABEL(group),
                 status_text(group_failure(group)));
}

int replicas_count_offline(const struct broker *broker)
{
    int count = 0;
    for (int i = 0; i < broker->shard_count; i++) {
        count += atomic_load(&broker->shards[i].replicas->offline.count);
    }
    return count;
}

void offline_begin_failing(struct group *group)
{
    group_mark_dirty(group); /* for the last checkpoint, which a shutdown writes too */
    move_to(group, &group->shard->replicas->offline.failing);
}

static enum status run_barrier(struct log_job *job)
{
    (void)job;
    return STATUS_OK;
}

static void barrier_passed(struct log_job *job, enum status status)
{
    struct barrier *barrier = container_of(job, struct barrier, job);
    (void)status; /* only its place among the writer's jobs matters */
    group_io_done(barrier->group);
    free(barrier);
}

/* The log writer may still have jobs of closed logs, and the next open must not overtake them. */
static void close_logs(struct group *group)
{
    struct barrier *barrier = memory_new(sizeof *barrier);
    *barrier = (struct barrier){{.run = run_barrier, .done = barrier_passed}, group};
    group_io_begin(group);
    placing_close(group);
    for (int32_t i = 0; i < group->partition_count; i++) {
        partition_end(group->partitions[i]);
    }
    log_writer_submit(group->dir->writer, group->dir->logs, &barrier->job);
}

/* An unreadable replica may turn out to be a recovering one, so its directory is not complete. */
void offline_enter(struct group *group, enum offline_reason reason, enum status cause)
{
    bool has_run = group_is_failing(group);
    group_set_offline(group, reason, cause);
    group->offline.since_ms = group->offline.visited_ms = clock_monotonic_ms();
    move_to(group, &group->shard->replicas->offline.offline);
    if (reason == OFFLINE_UNREADABLE || (reason == OFFLINE_CORRUPT && has_run)) {
        close_logs(group);
    }
    if (reason == OFFLINE_UNREADABLE) {
        atomic_fetch_add(&group->shard->broker->groups_catching_up, 1);
    } else if (reason == OFFLINE_CORRUPT) {
        repair_offline_group(group);
    }
    if (reason == OFFLINE_UNREADABLE && group->topic == NULL) {
        unread_metadata(group, cause);
    }
}

void offline_end(struct group *group)
{
    if (list_contains(&group->offline.link)) {
        list_remove(&group->offline.link);
        if (atomic_fetch_sub(&group->shard->replicas->offline.count, 1) == 1) {
            problem_clear(PROBLEM_OFFLINE_REPLICAS, group->shard->replicas);
        }
    }
    if (group_is_offline_for(group, OFFLINE_UNREADABLE)) {
        atomic_fetch_sub(&group->shard->broker->groups_catching_up, 1);
    }
}

void group_freeze(struct group *group)
{
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_WITHDRAW});
    if (group_is_online(group)) {
        group_set_failing(group, STATUS_CLOSED);
    }
    if (group_is_failing(group)) {
        offline_enter(group, OFFLINE_FROZEN, group_failure(group));
    }
}

static void leader_told(struct peer_call *call, enum status status, struct slice body)
{
    (void)status; /* each visit asks again while the replica is in the ISR */
    (void)body;
    free(call);
}

/* The leader of an idle partition would not notice. */
static void leave_isr(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    const struct partition_group *place = group_place(group);
    int32_t leader = place != NULL ? group_other_leader(group) : -1;
    uint64_t lag = leader >= 0 ? lag_of(directory_lag(broker->directory, group->id), place) : 0;
    for (int32_t i = 0; leader >= 0 && i < place->replica_count; i++) {
        if (place->replicas[i] == broker->node_id && !lag_has(lag, i)) {
            struct peer_call *call = memory_new(sizeof *call);
            *call = (struct peer_call){.node = leader, .timeout_ms = VISIT_MS, .done = leader_told};
            ask_leader(group, call);
        }
    }
}

/* ---- FAILING -------------------------------------------------------------------------------- */

static bool has_journal_failed(const struct shard_dir *dir)
{
    return data_dir_is_saving(dir->data) || journal_status(dir->journal) != STATUS_OK;
}

/* A journal on another device may fail alone. */
static bool has_dir_failed(const struct shard_dir *dir)
{
    return dir->journal == NULL || data_dir_is_offline(dir->data) ||
           log_writer_status(dir->writer) != STATUS_OK ||
           (dir->data->link == NULL && has_journal_failed(dir));
}

/* The journal then refers to no placed batch, so the next open may truncate the logs. */
static void copy_entries(struct group *group)
{
    group->offline.has_copied = true;
    if (raft_last_index(group->raft) > group->applied_index) {
        group_journal_copy(group);
    }
}

static void capture(struct group *group)
{
    struct journal_record vote = {.group = group->id};
    group_loss_fill(group, &vote);
    if (group->recovery.loss == NULL && raft_may_lack_tail(group->raft)) {
        vote = (struct journal_record){.group = group->id, .tag = BOOT_CACHES, .index = 1};
    }
    vote.tag |= group->journal.turn << BOOT_TURN_SHIFT;
    group->offline.boot = boot_capture(group->raft, vote, group->applied_index);
}

static void advance(struct group *group)
{
    enum status cause = group_failure(group);
    if (group->placing.failure != STATUS_OK) {
        log_writer_fail(group->dir->writer, group->placing.failure);
    }
    if (has_dir_failed(group->dir)) {
        offline_enter(group, OFFLINE_DIRECTORY, cause);
        return;
    }
    bool has_journal = !has_journal_failed(group->dir);
    if (!has_journal && !group_is_replicated(group)) {
        held_batches_release(group); /* no election can drop a sole replica's cached batches */
    }
    if (group->checkpoint.is_running) {
        return;
    }
    bool is_idle = group->io_pending == 0 && !claims_are_held(&group->claims);
    bool lacks_mark = has_journal && group->checkpoint.marked_index != group->applied_index;
    if (list_contains(&group->checkpoint.dirty) || (is_idle && lacks_mark)) {
        group_checkpoint(group);
    } else if (!has_journal) {
        offline_enter(group, OFFLINE_DIRECTORY, cause);
    } else if (!is_idle) {
        return;
    } else if (!group->offline.has_copied) {
        copy_entries(group);
    } else if (group->topic == NULL) {
        offline_enter(group, OFFLINE_FROZEN, cause);
    } else {
        capture(group);
        offline_enter(group, offline_reason_of(cause), cause);
    }
}

/* ---- OFFLINE -------------------------------------------------------------------------------- */

static bool is_retry_due(const struct group *group, uint64_t now_ms)
{
    return group_is_offline_for(group, OFFLINE_UNREADABLE) && group->topic != NULL &&
           now_ms >= group->offline.since_ms + OFFLINE_RETRY_MS && group->io_pending == 0 &&
           !has_dir_failed(group->dir) && !has_journal_failed(group->dir) &&
           !data_dir_is_stalled(group->dir->data) && !group->shard->stop_asked &&
           !planted(PLANT_UNREAD_STAYS);
}

void offline_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct offline_replicas *lists = &replicas->offline;
    struct list_link *next;
    for (struct list_link *link = list_first(&lists->failing); link != NULL; link = next) {
        next = list_next(&lists->failing, link);
        struct group *group = container_of(link, struct group, offline.link);
        if (now_ms >= group->offline.visited_ms + VISIT_MS) {
            group->offline.visited_ms = now_ms;
            leave_isr(group);
        }
        advance(group);
    }
    while ((next = list_first(&lists->offline)) != NULL && !shard_slice_is_over(replicas->shard)) {
        struct group *group = container_of(next, struct group, offline.link);
        if (now_ms < group->offline.visited_ms + VISIT_MS) {
            return;
        }
        group->offline.visited_ms = now_ms;
        move_to(group, &lists->offline);
        if (is_retry_due(group, now_ms)) {
            group_reopen(group, (struct reopening){REOPEN_KEEP_ALL});
        } else {
            leave_isr(group);
        }
    }
}
