/* The backup task. For each partition it reads the previous manifest, covers the logs up to the cut
 * with segments (backup_cover.c), and stores the new manifest.
 *
 * ReadIndex precedes that write, so that a deposed leader replaces no manifest. It also ends the
 * task, so that every later leader's sweep sees the manifests.
 *
 * A previous manifest counts only if its backup is complete or this leader wrote it. Any other
 * may have arrived after a sweep removed its segments. Reused segments are checked against one
 * listing of the folder. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/tiering/backup_state.h"
#include "broker/replica/tiering/tier_log.h"
#include "storage/remote/object_store.h"

static bool is_active(const struct group_backup *backup)
{
    return remote_leader_is_active(backup->leader) && backup->leader->backup == backup;
}

static void finish(struct group_backup *backup, enum status status, const struct store_error *error)
{
    bool has_ended = backup->leader->backup != backup;
    assert(backup->is_busy);
    backup->is_busy = false;
    remote_leader_done(backup->leader, status, error);
    if (has_ended) {
        group_backup_free(backup);
    }
}

/* The newest name below `bound`; empty if there is none. */
static struct backup_name newest_below(const struct buffer *names, const char *bound)
{
    struct backup_name newest = {0};
    EACH_OBJECT(name, names) {
        struct backup_name parsed;
        if (backup_name_parse(view_text(name), &parsed) && strcmp(name, newest.text) > 0 &&
            strcmp(name, bound) < 0) {
            newest = parsed;
        }
    }
    return newest;
}

/* STATUS_NOT_FOUND unless this leader has written the manifest or its backup is complete. Any other
 * may have arrived after a sweep removed its segments. */
static enum status check_trust(struct group_backup *backup, const struct backup_name *name)
{
    const struct remote_node *node = backup->job.node;
    const struct object_range first_byte = {0, 1};
    struct buffer bytes = {0};
    if (strcmp(name->text, backup->leader->manifests[backup->copied_count].text) == 0) {
        return STATUS_OK;
    }
    enum status status = object_get(
        node->store, object_name("%s" LAYOUT_BACKUPS "%s.json", node->folder.text, name->text).text,
        first_byte, &bytes, &backup->job.error);
    buffer_free(&bytes);
    return status;
}

static enum status read_previous(struct remote_job *job)
{
    struct group_backup *backup = container_of(job, struct group_backup, job);
    const char *folder = backup->folder.text;
    struct buffer names = {0};
    struct backup_name name = {"~"};
    enum status status =
        backup->is_full
            ? STATUS_OK
            : object_list(job->node->store, object_name("%s" LAYOUT_BACKUPS, folder).text, &names,
                          &job->error);
    status = status == STATUS_OK ? STATUS_NOT_FOUND : status;
    while (status == STATUS_NOT_FOUND && (name = newest_below(&names, name.text)).text[0] != '\0') {
        status = remote_node_trusts(job->node, name.text) ? check_trust(backup, &name) : status;
    }
    buffer_free(&names);
    if (status == STATUS_OK) {
        status = partition_manifest_read(job->node->store, folder, name.text, &backup->previous,
                                         &job->error);
    }
    if (status != STATUS_OK) {
        partition_manifest_free(&backup->previous);
    }
    return status == STATUS_OK || status == STATUS_CORRUPT || status == STATUS_NOT_FOUND
               ? inventory_read(job->node->store, folder, &backup->inventory, &job->error)
               : status;
}

static void previous_read(struct remote_job *job, enum status status)
{
    struct group_backup *backup = container_of(job, struct group_backup, job);
    if (status == STATUS_OK && is_active(backup)) {
        backup_cover_begin(backup);
    } else {
        backup_cover_clear(backup);
    }
    finish(backup, status, &job->error);
}

static void copied(struct segment_copy *copy, enum status status)
{
    struct group_backup *backup = container_of(copy, struct group_backup, copy);
    backup_cover_copied(backup, status);
    finish(backup, status, &copy->job.error);
}

static enum status write_manifest(struct remote_job *job)
{
    struct group_backup *backup = container_of(job, struct group_backup, job);
    return partition_manifest_write(job->node->store, backup->folder.text, backup->name.text,
                                    &backup->manifest, &job->error);
}

static void manifest_written(struct remote_job *job, enum status status)
{
    struct group_backup *backup = container_of(job, struct group_backup, job);
    assert(backup->role == MANIFEST_LOGS);
    if (status == STATUS_OK) {
        backup->leader->manifests[backup->copied_count] = backup->name;
        log_pin_release(&backup->cuts[backup->copied_count++].pin);
        backup_cover_clear(backup);
    }
    finish(backup, status, &job->error);
}

static void confirmed(struct confirm *confirm, bool leads)
{
    struct group_backup *backup = container_of(confirm, struct group_backup, confirm);
    if (!leads || !is_active(backup)) {
        finish(backup, STATUS_CLOSED, NULL);
    } else if (backup->copied_count == backup->cut_count) {
        backup->progress.state = BACKUP_DONE;
        finish(backup, STATUS_OK, NULL);
    } else {
        backup->job = (struct remote_job){REMOTE_COPY, write_manifest, manifest_written};
        remote_job_submit(backup->leader->group->shard, &backup->job);
    }
}

bool group_backup_start(struct remote_leader *leader)
{
    struct group_backup *backup = leader->backup;
    if (backup == NULL || backup->phase != BACKUP_COPY ||
        backup->progress.state != BACKUP_PENDING) {
        return false;
    }
    assert(!backup->is_busy);
    backup->is_busy = true;
    if (leader->manifest_count < backup->cut_count) {
        free(leader->manifests);
        leader->manifest_count = backup->cut_count;
        leader->manifests = memory_new_zero((size_t)backup->cut_count, sizeof *leader->manifests);
    }
    if (backup->copied_count < backup->cut_count && !backup->has_previous) {
        backup->folder = remote_folder_of(backup_cover_log(backup, LOG_RECORDS));
        backup->job = (struct remote_job){REMOTE_COPY, read_previous, previous_read};
        remote_job_submit(leader->group->shard, &backup->job);
    } else if (backup->copied_count < backup->cut_count && backup_cover_next(backup)) {
        backup->copy.done = copied;
        segment_copy_start(&backup->copy);
    } else {
        backup->confirm = (struct confirm){.done = confirmed};
        group_confirm(leader->group, &backup->confirm);
    }
    return true;
}
