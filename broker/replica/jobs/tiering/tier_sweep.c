/* The sweep task: removes a partition's expired and stray objects (storage/remote/sweep.h). It runs
 * after segments have left the list, after a failed upload or a deleted backup, and
 * periodically. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/tiering/group_backup.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "io/work_watch.h"
#include "storage/remote/sweep.h"

/* Each sweep lists all segments that are in their grace period, so expiries are batched. */
enum { WRITES_PER_STEP = 64, SWEEPS_PER_GRACE = 24 };

struct sweep_task {
    struct remote_job job;
    struct remote_leader *leader;
    struct partition *partition;
    enum sweep_need need;
    struct sweep sweep;
};

static enum status run_sweep(struct remote_job *job)
{
    work_watch_name("sweeping remote segments");
    struct sweep *sweep = &container_of(job, struct sweep_task, job)->sweep;
    enum status status = sweep_run(job->node->store, sweep, &job->error);
    job->node->removed_objects += sweep->removals;
    return status;
}

static void schedule_next(const struct sweep_task *task, struct tier_log *tiers)
{
    int64_t now_ms = clock_wall_ms();
    uint64_t batch_ms = clock_monotonic_ms() + (uint64_t)task->sweep.grace_ms / SWEEPS_PER_GRACE;
    uint64_t due_ms =
        batch_ms + (task->sweep.due_ms > now_ms ? (uint64_t)(task->sweep.due_ms - now_ms) : 0);
    if (due_ms < task->leader->sweep_ms) {
        task->leader->sweep_ms = due_ms;
    }
    if (tiers != NULL) {
        tiers->expiry_sweep_ms = batch_ms;
    }
}

void tier_sweep_end(struct remote_leader *leader)
{
    if (leader->sweep != NULL) {
        sweep_free(&leader->sweep->sweep);
        free(leader->sweep);
        leader->sweep = NULL;
    }
}

/* An untiered partition whose sweep fails waits for the next period. */
static void swept(struct remote_job *job, enum status status)
{
    struct sweep_task *task = container_of(job, struct sweep_task, job);
    struct remote_leader *leader = task->leader;
    struct tier_log *tiers = leader->group != NULL ? task->partition->tiers : NULL;
    assert(task->need != SWEEP_NONE);
    if (tiers != NULL && status != STATUS_OK && tiers->sweep < task->need) {
        tiers->sweep = task->need;
    }
    if (task->sweep.is_complete || status != STATUS_OK) {
        if (task->sweep.due_ms != 0) {
            schedule_next(task, tiers);
        }
        tier_sweep_end(leader);
    }
    /* Uploads go on at full speed where only removals fail. */
    leader->is_sweep_paused = status != STATUS_OK;
    remote_leader_done(leader, STATUS_OK, NULL);
}

/* Uploads and expiries come between the steps, so each one looks at the segment list again. */
static void start_step(struct sweep_task *task)
{
    struct sweep *sweep = &task->sweep;
    const struct segment_list *list = partition_remote_segments(task->partition);
    bool is_partial = task->need == SWEEP_EXPIRED && list->count > 0;
    sweep->below = is_partial ? segment_list_at(list, 0)->base_offset : INT64_MAX;
    sweep->now_ms = clock_wall_ms();
    sweep->grace_ms = config_long(task->leader->remote->shard->broker->config,
                                  CONFIG_OTTLA_REMOTE_DELETE_GRACE_MS);
    sweep->live.length = 0;
    for (size_t i = 0; i < list->count && !is_partial; i++) {
        buffer_append(&sweep->live, &segment_list_at(list, i)->id, sizeof(uint64_t));
    }
    task->job = (struct remote_job){REMOTE_SWEEP, run_sweep, swept};
    remote_job_submit(task->leader->remote->shard, &task->job);
}

static void start_partition(struct remote_leader *leader, struct partition *partition,
                            enum sweep_need need)
{
    leader->sweep = memory_new(sizeof *leader->sweep);
    *leader->sweep = (struct sweep_task){.leader = leader,
                                         .partition = partition,
                                         .need = need,
                                         .sweep = {.folder = remote_folder_of(partition),
                                                   .epoch = partition_epoch(partition),
                                                   .max_writes = WRITES_PER_STEP}};
    start_step(leader->sweep);
}

/* As for local data, only a synced tier log allows a removal. */
static bool is_synced(const struct tier_log *tiers)
{
    return tiers == NULL || partition_log_synced(tiers->records->log) >= tiers->expiry_end;
}

static bool is_due(const struct tier_log *tiers)
{
    return tiers != NULL && tiers->sweep != SWEEP_NONE &&
           (tiers->sweep == SWEEP_ALL || clock_monotonic_ms() >= tiers->expiry_sweep_ms) &&
           is_synced(tiers);
}

static void free_proposal(struct proposal *proposal, enum status status)
{
    (void)status; /* the sweep waits for the applied term */
    free(proposal);
}

/* Until the leader has committed an entry of its own term, a replica with a longer log can still be
 * elected and commit an earlier leader's upload. An idle leader therefore proposes an entry that
 * changes nothing. */
static bool has_committed_in_term(struct partition *partition)
{
    const struct group *group = partition->group;
    if (raft_last_term(group->raft) != raft_term(group->raft)) {
        struct proposal *proposal = memory_new(sizeof *proposal);
        *proposal = (struct proposal){.done = free_proposal};
        if (partition_delete_records(partition, 0, proposal) != CAUSE_NONE) {
            free(proposal);
        }
    }
    return group->applied_term == raft_term(group->raft);
}

bool tier_sweep_start(struct remote_leader *leader)
{
    struct group *group = leader->group;
    if (metadata_lags(&group->shard->replicas->lag)) {
        return false;
    }
    assert(leader->unswept <= group->partition_count);
    if (leader->is_sweep_paused || group_backup_has_unlisted_segments(leader)) {
        return false;
    }
    if (leader->sweep != NULL) {
        bool may_go_on = is_synced(leader->sweep->partition->tiers);
        if (may_go_on) {
            start_step(leader->sweep);
        }
        return may_go_on;
    }
    while (leader->unswept > 0) {
        struct partition *partition = group->partitions[--leader->unswept];
        if (partition->tiers != NULL) {
            partition->tiers->sweep = SWEEP_ALL;
        } else if (partition_log_end(partition->log) > 0 || partition->delay != NULL) {
            start_partition(leader, partition, SWEEP_ALL);
            return true;
        }
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        leader->next_sweep = (leader->next_sweep + 1) % group->partition_count;
        struct tier_log *tiers = group->partitions[leader->next_sweep]->tiers;
        if (is_due(tiers) && has_committed_in_term(tiers->owner)) {
            start_partition(leader, tiers->owner, tiers->sweep);
            tiers->sweep = SWEEP_NONE;
            return true;
        }
    }
    return false;
}
