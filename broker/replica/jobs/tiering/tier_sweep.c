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
#include "storage/remote/sweep.h"

/* Each sweep lists all segments that are in their grace period, so expiries are batched. */
enum { WRITES_PER_TASK = 256, SWEEPS_PER_GRACE = 24 };

struct sweep_task {
    struct remote_job job;
    struct remote_leader *leader;
    struct partition *partition;
    enum sweep_need need;
    struct sweep sweep;
};

static enum status run_sweep(struct remote_job *job)
{
    struct sweep *sweep = &container_of(job, struct sweep_task, job)->sweep;
    enum status status = sweep_run(job->node->store, sweep, &job->error);
    job->node->removed_objects += sweep->removals;
    return status;
}

static void schedule_next(const struct sweep_task *task, struct tier_log *tiers)
{
    uint64_t batch_ms = clock_monotonic_ms() + (uint64_t)task->sweep.grace_ms / SWEEPS_PER_GRACE;
    uint64_t due_ms = batch_ms + (uint64_t)task->sweep.wait_ms;
    if (task->sweep.wait_ms > 0 && due_ms < task->leader->sweep_ms) {
        task->leader->sweep_ms = due_ms;
    }
    if (task->sweep.wait_ms > 0 && task->sweep.writes < WRITES_PER_TASK && tiers != NULL) {
        tiers->expiry_sweep_ms = batch_ms;
    }
}

/* An untiered partition whose sweep fails waits for the next period. */
static void swept(struct remote_job *job, enum status status)
{
    struct sweep_task *task = container_of(job, struct sweep_task, job);
    struct remote_leader *leader = task->leader;
    bool has_more = task->sweep.writes >= WRITES_PER_TASK;
    struct tier_log *tiers = leader->group != NULL ? task->partition->tiers : NULL;
    assert(task->need != SWEEP_NONE);
    if (tiers != NULL && (has_more || status != STATUS_OK) && tiers->sweep < task->need) {
        tiers->sweep = task->need;
    } else if (has_more && leader->group != NULL &&
               leader->unswept < leader->group->partition_count) {
        leader->unswept++;
    }
    schedule_next(task, tiers);
    /* Uploads go on at full speed where only removals fail. */
    leader->is_sweep_paused = status != STATUS_OK;
    remote_leader_done(leader, STATUS_OK, NULL);
    buffer_free(&task->sweep.live);
    free(task);
}

static void start_partition(struct remote_leader *leader, struct partition *partition,
                            enum sweep_need need)
{
    const struct segment_list *list = partition_remote_segments(partition);
    struct sweep_task *task = memory_new(sizeof *task);
    bool is_partial = need == SWEEP_EXPIRED && list->count > 0;
    *task = (struct sweep_task){
        {REMOTE_COPY, run_sweep, swept},
        leader,
        partition,
        need,
        {.folder = remote_folder_of(partition),
         .epoch = partition_epoch(partition),
         .below = is_partial ? segment_list_at(list, 0)->base_offset : INT64_MAX,
         .max_writes = WRITES_PER_TASK,
         .now_ms = clock_wall_ms(),
         .grace_ms = config_long(leader->remote->shard->broker->config,
                                 CONFIG_OTTLA_REMOTE_DELETE_GRACE_MS)}};
    for (size_t i = 0; i < list->count && !is_partial; i++) {
        buffer_append(&task->sweep.live, &segment_list_at(list, i)->id, sizeof(uint64_t));
    }
    remote_job_submit(leader->remote->shard, &task->job);
}

/* As for local data, only a synced tier log allows a removal. */
static bool is_due(const struct tier_log *tiers)
{
    return tiers != NULL && tiers->sweep != SWEEP_NONE &&
           (tiers->sweep == SWEEP_ALL || clock_monotonic_ms() >= tiers->expiry_sweep_ms) &&
           partition_log_synced(tiers->records->log) >= tiers->expiry_end;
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
        if (is_due(tiers)) {
            start_partition(leader, tiers->owner, tiers->sweep);
            tiers->sweep = SWEEP_NONE;
            return true;
        }
    }
    return false;
}
