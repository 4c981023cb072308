/* The checkpoint goes first, then the logs. The journal keeps the replica's vote until the reopened
 * group records that it is recovering, so a crash in between looks like a lost checkpoint. */
#include "broker/replica/recovery/group_discard.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "storage/log_dir.h"

struct discard {
    struct log_job job;
    struct replicas *replicas;
    const char *groups_path;
    char *folder;
    int32_t *partitions; /* the number of each log */
    struct group_start start;
    struct group_hold hold;
    enum status status;
    size_t pending;
    size_t log_count;
    struct log_deletion *logs[];
};

/* After a failure the directory is offline. In a secondary one, a placeholder is opened. */
static void reopen(struct group_hold *hold)
{
    struct discard *discard = container_of(hold, struct discard, hold);
    struct replicas *replicas = discard->replicas;
    bool reopens = discard->status == STATUS_OK || discard->start.dir->data->index != METADATA_DIR;
    if (reopens && !replicas_journals_closed(replicas) && !replicas->is_closing) {
        assert(replicas_group(replicas, discard->start.id) == NULL);
        replicas_open_group(replicas, &discard->start);
        atomic_fetch_sub(&replicas->shard->broker->groups_catching_up, 1);
    }
    disk_waits_release(replicas, hold);
}

static void renamed(void *context, enum status status)
{
    struct discard *discard = context;
    const struct shard_dir *dir = discard->start.dir;
    assert(discard->pending > 0);
    discard->status = status == STATUS_OK ? discard->status : status;
    if (--discard->pending > 0) {
        return;
    }
    if (discard->status != STATUS_OK && discard->status != STATUS_CLOSED) {
        log_writer_fail(dir->writer, discard->status);
    }
    if (discard->hold.topic != NULL) {
        reopen(&discard->hold);
    }
    topic_image_unref(discard->start.topic);
    free(discard->folder);
    free(discard->partitions);
    free(discard);
}

/* The deletions that follow find nothing. */
static enum status move_logs(const struct discard *discard)
{
    const char *data_path = discard->start.dir->data->path;
    const struct view topic = discard->start.topic->name;
    enum status status = file_make_path(discard->folder);
    for (size_t i = 0; i < discard->log_count && status == STATUS_OK; i++) {
        char from[FILE_PATH_MAX];
        char to[FILE_PATH_MAX];
        snprintf(from, sizeof from, "%s/%.*s-%d", data_path, (int)topic.length,
                 (const char *)topic.data, discard->partitions[i]);
        snprintf(to, sizeof to, "%s/%.*s-%d", discard->folder, (int)topic.length,
                 (const char *)topic.data, discard->partitions[i]);
        bool exists;
        status = file_exists(from, &exists);
        status = status == STATUS_OK && exists ? file_rename(from, to) : status;
    }
    status = status == STATUS_OK ? file_sync_directory(discard->folder) : status;
    return status == STATUS_OK ? file_sync_directory(data_path) : status;
}

static enum status remove_checkpoint(struct log_job *job)
{
    const struct discard *discard = container_of(job, struct discard, job);
    enum status status = checkpoint_remove(discard->groups_path, discard->start.id);
    return status == STATUS_OK && discard->folder != NULL ? move_logs(discard) : status;
}

static void checkpoint_removed(struct log_job *job, enum status status)
{
    struct discard *discard = container_of(job, struct discard, job);
    size_t count = discard->log_count;
    if (status == STATUS_OK) {
        log_deletion_begin_batch(discard->logs, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        log_deletion_begin(discard->logs[i], status); /* the last one frees `discard` */
    }
}

void group_discard(struct group *group)
{
    group_discard_to(group, NULL);
}

void group_discard_to(struct group *group, const char *folder)
{
    struct replicas *replicas = group->shard->replicas;
    size_t count = (size_t)group->partition_count;
    assert(!group->leads && group->topic != NULL && count > 0);
    struct discard *discard =
        memory_new_zero(1, sizeof *discard + count * sizeof(struct log_deletion *));
    discard->job =
        (struct log_job){.run = remove_checkpoint, .done = checkpoint_removed, .fatal = true};
    discard->replicas = replicas;
    discard->groups_path = log_dir_groups_path(group->dir->data->log_dir);
    discard->start = (struct group_start){.id = group->id,
                                          .dir = group->dir,
                                          .topic = topic_image_ref(group->topic),
                                          .existed = true,
                                          .is_discarded = true};
    discard->folder = folder != NULL ? memory_copy_text(folder) : NULL;
    discard->partitions = memory_new_zero(count, sizeof *discard->partitions);
    discard->pending = count;
    discard->log_count = count;
    disk_waits_hold(&discard->hold, group, group->dir);
    discard->hold.dir_failed = reopen;
    atomic_fetch_add(&group->shard->broker->groups_catching_up, 1);
    group_io_begin(group);
    group_close(group, false);
    for (size_t i = 0; i < count; i++) {
        discard->partitions[i] = group->partitions[i]->number;
        discard->logs[i] = partition_remove(group->partitions[i], renamed, discard);
    }
    log_writer_submit(group->dir->writer, group->dir->logs, &discard->job);
    group_io_done(group);
}
