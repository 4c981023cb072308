/* The checkpoint goes first, then the logs. The journal keeps the replica's vote until the reopened
 * group records that it is recovering, so a crash in between looks like a lost checkpoint. */
#include "broker/replica/recovery/group_discard.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/group_journal.h"
#include "broker/replica/partition.h"
#include "broker/replica/replicas.h"
#include "storage/log_dir.h"

struct discard {
    struct log_job job;
    struct replicas *replicas;
    const char *groups_path;
    struct group_start start;
    enum status status;
    size_t pending;
    size_t log_count;
    struct log_deletion *logs[];
};

/* After a failure the directory is offline. In a secondary one, a placeholder is opened. */
static void renamed(void *context, enum status status)
{
    struct discard *discard = context;
    struct replicas *replicas = discard->replicas;
    const struct shard_dir *dir = discard->start.dir;
    assert(discard->pending > 0 && replicas->discards_pending > 0);
    discard->status = status == STATUS_OK ? discard->status : status;
    if (--discard->pending > 0) {
        return;
    }
    if (discard->status != STATUS_OK && discard->status != STATUS_CLOSED) {
        log_writer_fail(dir->writer, discard->status);
    }
    bool reopens = discard->status == STATUS_OK || dir->data->index != METADATA_DIR;
    if (reopens && !replicas_journals_closed(replicas) && !replicas->is_closing) {
        assert(replicas_group(replicas, discard->start.id) == NULL);
        replicas_open_group(replicas, &discard->start);
        atomic_fetch_sub(&replicas->shard->broker->groups_catching_up, 1);
    }
    replicas->discards_pending--;
    topic_image_unref(discard->start.topic);
    free(discard);
}

static enum status remove_checkpoint(struct log_job *job)
{
    const struct discard *discard = container_of(job, struct discard, job);
    return checkpoint_remove(discard->groups_path, discard->start.id);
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
    discard->pending = count;
    discard->log_count = count;
    replicas->discards_pending++;
    atomic_fetch_add(&group->shard->broker->groups_catching_up, 1);
    group->io_pending++;
    group_close(group, false);
    for (size_t i = 0; i < count; i++) {
        discard->logs[i] = partition_remove(group->partitions[i], renamed, discard);
    }
    log_writer_submit(group->dir->writer, group->dir->logs, &discard->job);
    group_io_done(group);
}
