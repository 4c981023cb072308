/* When nothing is kept, the checkpoint goes first, then the logs. The journal keeps the replica's
 * vote until the reopened group records that it is recovering, so a crash in between looks like a
 * lost checkpoint. */
#include "broker/replica/recovery/group_reopen.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_dir.h"

struct discard {
    struct log_job job;
    struct replicas *replicas;
    struct checkpoint_store *checkpoints;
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
        enum partition_dir_owner owner;
        status = partition_dir_owner(from, discard->start.topic->id, &owner);
        if (status == STATUS_OK && owner == PARTITION_DIR_OWN) {
            status = file_rename(from, to);
        }
    }
    status = status == STATUS_OK ? file_sync_directory(discard->folder) : status;
    return status == STATUS_OK ? file_sync_directory(data_path) : status;
}

static enum status remove_checkpoint(struct log_job *job)
{
    const struct discard *discard = container_of(job, struct discard, job);
    enum status status = checkpoint_store_remove(discard->checkpoints, &discard->start.id, 1);
    return status == STATUS_OK && discard->folder != NULL ? move_logs(discard) : status;
}

static bool is_needed(struct log_job *job)
{
    return !container_of(job, struct discard, job)->replicas->is_closing;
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

/* Holds the replica's metadata changes, and the directory's completion, until it is open again. */
static void discard_files(struct group *group, const struct group_start *start, const char *folder)
{
    struct replicas *replicas = group->shard->replicas;
    size_t count = (size_t)group->partition_count;
    assert(count > 0 && start->dir == group->dir);
    struct discard *discard =
        memory_new_zero(1, sizeof *discard + count * sizeof(struct log_deletion *));
    discard->job = (struct log_job){.run = remove_checkpoint,
                                    .done = checkpoint_removed,
                                    .waits_for_space = is_needed,
                                    .fatal = true};
    discard->replicas = replicas;
    discard->checkpoints = log_dir_checkpoints(group->dir->data->log_dir);
    discard->start = *start;
    topic_image_ref(start->topic);
    discard->folder = folder != NULL ? memory_copy_text(folder) : NULL;
    discard->partitions = memory_new_zero(count, sizeof *discard->partitions);
    discard->pending = count;
    discard->log_count = count;
    disk_waits_hold(&discard->hold, group, group->dir);
    discard->hold.dir_failed = reopen;
    atomic_fetch_add(&group->shard->broker->groups_catching_up, 1);
    for (size_t i = 0; i < count; i++) {
        discard->partitions[i] = group->partitions[i]->number;
        discard->logs[i] = partition_remove(group->partitions[i], renamed, discard);
    }
    log_writer_submit(group->dir->writer, group->dir->logs, &discard->job);
}

/* The node serves nothing yet, so this may block. */
static void reopen_metadata(const struct group *group, void *machine_state, bool keeps_logs)
{
    struct log_dir *dir = group->dir->data->log_dir;
    enum status status = STATUS_OK;
    if (!keeps_logs) {
        status = checkpoint_remove(log_dir_groups_path(dir), METADATA_GROUP_ID);
    }
    if (!keeps_logs && status == STATUS_OK) {
        status = log_dir_discard_partition(dir, TOPIC_CLUSTER_METADATA, 0);
    }
    if (status == STATUS_OK) {
        group->machine->reopen(machine_state);
    } else {
        log_writer_fail(group->dir->writer, status);
    }
}

void group_reopen(struct group *group, struct reopening how)
{
    struct broker *broker = group->shard->broker;
    void *machine_state = group->machine_state;
    struct group_start start = {.id = group->id,
                                .dir = how.dir != NULL ? how.dir : group->dir,
                                .topic = group->topic,
                                .boot = how.moved,
                                .existed = true,
                                .is_moved = how.moved != NULL,
                                .is_discarded = how.keeps != REOPEN_KEEP_ALL};
    assert(!group->leads);
    if (start.dir == group->dir && !group->dir->is_detached && group->topic != NULL &&
        how.keeps != REOPEN_KEEP_NOTHING) {
        assert(group_is_offline(group) && group->io_pending == 0);
        start.boot = group->offline.boot;
        start.existed = !group->offline.is_new;
        start.is_discarded = start.is_discarded || group->offline.is_discarded;
        group->offline.boot = NULL;
    }
    atomic_fetch_add(&broker->groups_catching_up, 1); /* the close releases the replica's hold */
    group_io_begin(group);
    group_close(group, how.moved != NULL);
    if (group->topic == NULL) {
        reopen_metadata(group, machine_state, how.keeps == REOPEN_KEEP_LOGS);
    } else if (how.keeps == REOPEN_KEEP_NOTHING) {
        discard_files(group, &start, how.folder);
    } else {
        replicas_open_group(group->shard->replicas, &start);
    }
    group_io_done(group);
    atomic_fetch_sub(&broker->groups_catching_up, 1);
}
