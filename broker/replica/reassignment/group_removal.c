/* The order in which a group's files go. Each step is durable before the next one begins, so that a
 * power cut at any point leaves something that the group can come back to:
 * - The journal forgets it. What is left is a group that was stopped at its checkpoint.
 * - The checkpoint goes. What is left are logs that hold a beginning of what was committed.
 * - The logs go. Nothing claims any more to have what they held.
 * If the directory takes no writes, it fails, and the next start removes what is left. Otherwise
 * the removal of a running node's checkpoint is retried; until then no replica of that topic name
 * opens in the directory, or a retry could remove its checkpoint. */
#include "broker/replica/reassignment/group_removal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/checkpoint_store.h"
#include "storage/log_dir.h"
#include "storage/pending_deletions.h"

struct steps {
    struct log_job job;
    struct shard_dir *dir;
    void (*ended)(void *context, enum status status);
    void *context;
    bool retries;
    size_t count;
    uint64_t ids[];
};

static void steps_ended(struct steps *steps, enum status status)
{
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        bool retries = steps->retries && steps->job.run != NULL &&
                       log_writer_status(steps->dir->writer) == STATUS_OK;
        problem_note(PROBLEM_DISK_WRITE, ABOUT(.subject = VIEW_LITERAL("removals")),
                     "Cannot remove the files of deleted or reassigned partitions, such as "
                     "partition group %" PRIu64 " (topic no longer known): %s. Retrying%s.",
                     steps->ids[0], status_text(status), retries ? "" : " at the next start");
        if (retries) {
            steps->job.not_before_ms = clock_wall_ms() + OFFLINE_RETRY_MS;
            log_writer_submit(steps->dir->writer, steps->dir->logs, &steps->job);
            return;
        }
    }
    steps->ended(steps->context, status);
    free(steps);
}

/* On the log writer's thread. */
static enum status remove_checkpoints(struct log_job *job)
{
    struct steps *steps = container_of(job, struct steps, job);
    enum status status = checkpoint_store_remove(log_dir_checkpoints(steps->dir->data->log_dir),
                                                 steps->ids, steps->count);
    if (status == STATUS_NO_SPACE) {
        return STATUS_OK; /* only the removal of the logs can free some */
    }
    job->fatal = status != STATUS_OK && log_dir_probe(steps->dir->data->log_dir, 0) != STATUS_OK;
    return status;
}

static void checkpoints_removed(struct log_job *job, enum status status)
{
    steps_ended(container_of(job, struct steps, job), status);
}

static void forgotten(void *context, enum status status)
{
    struct steps *steps = context;
    if (status != STATUS_OK) {
        steps_ended(steps, status);
        return;
    }
    steps->job = (struct log_job){.run = remove_checkpoints, .done = checkpoints_removed};
    log_writer_submit(steps->dir->writer, steps->dir->logs, &steps->job);
}

void group_removal_steps(struct group *carrier, struct shard_dir *dir, const uint64_t *ids,
                         size_t count, void (*ended)(void *context, enum status status),
                         void *context)
{
    assert(count > 0 && ended != NULL);
    struct steps *steps = memory_new_zero(1, sizeof *steps + count * sizeof steps->ids[0]);
    steps->dir = dir;
    steps->ended = ended;
    steps->context = context;
    steps->retries = carrier->topic != NULL; /* a start does not wait for its strays */
    steps->count = count;
    memcpy(steps->ids, ids, count * sizeof ids[0]);
    group_journal_forget(carrier, dir, steps->ids, count, forgotten, steps);
}

/* A group renames one batch of directories at a time, so that the log writer's other jobs run in
 * between. Meanwhile the topic's name is a pending deletion in the directory (disk_waits.h). */
enum { RENAME_BATCH = 128 };

struct removal {
    struct pending_deletions *deletions;
    char *topic;
    size_t begun;
    size_t renamed;
    size_t log_count;
    struct log_deletion *logs[];
};

static void end_removal(struct removal *removal)
{
    assert(removal->renamed == removal->log_count);
    pending_deletions_remove(removal->deletions, view_text(removal->topic));
    free(removal->topic);
    free(removal);
}

static void begin_next_batch(struct removal *removal)
{
    size_t first = removal->begun;
    size_t left = removal->log_count - first;
    assert(removal->renamed == first);
    if (left == 0) {
        end_removal(removal);
        return;
    }
    removal->begun += left < RENAME_BATCH ? left : RENAME_BATCH;
    log_deletion_begin_batch(&removal->logs[first], removal->begun - first);
}

static void log_renamed(void *context, enum status status)
{
    struct removal *removal = context;
    (void)status; /* logged; no other topic id opens it, and the next start removes it */
    if (++removal->renamed == removal->begun) {
        begin_next_batch(removal);
    }
}

static void remove_logs(void *context, enum status status)
{
    struct removal *removal = context;
    size_t count = removal->log_count;
    if (status == STATUS_OK || count == 0) {
        begin_next_batch(removal);
        return;
    }
    removal->begun = count;
    for (size_t i = 0; i < count; i++) {
        log_deletion_begin(removal->logs[i], status); /* the last one frees `removal` */
    }
}

void group_removal_begin(struct group *group)
{
    size_t count = (size_t)group->partition_count;
    assert(group_is_closed(group) && replicas_group(group->shard->replicas, group->id) != group);
    struct removal *removal =
        memory_new_zero(1, sizeof *removal + count * sizeof removal->logs[0]);
    removal->deletions = log_writer_deletions(group->dir->writer);
    removal->topic = view_copy_text(group->topic->name);
    pending_deletions_add(removal->deletions, group->topic->name);
    for (; removal->log_count < count; removal->log_count++) {
        removal->logs[removal->log_count] =
            partition_remove(group->partitions[removal->log_count], log_renamed, removal);
    }
    group_removal_steps(group, group->dir, &group->id, 1, remove_logs, removal);
}
