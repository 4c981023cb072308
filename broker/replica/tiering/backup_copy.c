/* The backup task. For each partition it reads the previous manifest, covers the logs up to the cut
 * with segments of the tiers, of that manifest, or new ones, and stores the new manifest.
 *
 * ReadIndex precedes that write, so that a deposed leader replaces no manifest. It also ends the
 * task, so that every later leader's sweep sees the manifests. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/tiering/backup_state.h"
#include "broker/replica/tiering/tier_log.h"

/* A compacted log is copied afresh once its backup is twice as large as it is, and this much
 * more. */
enum { COMPACTED_SLACK_BYTES = 1024 * 1024 };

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

static struct partition *log_of(const struct group_backup *backup, int role)
{
    struct group *group = backup->leader->group;
    assert(backup->copied_count < backup->cut_count);
    return group_log(group, group->partitions[backup->copied_count]->number | role << 24, false);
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
            : object_list(job->node->store, object_name("%s" LAYOUT_BACKUPS, folder).text, NULL,
                          &names, &job->error);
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
    return status == STATUS_CORRUPT || status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* An old copy of a compacted log must not miss a tombstone or a marker that has been purged. */
static bool can_continue(const struct manifest_log *previous, const struct partition *log,
                         int64_t cut_end)
{
    const struct partition_log *local = log->log;
    return previous->end_offset <= cut_end &&
           previous->last_epoch == partition_epoch_at(log, previous->end_offset - 1) &&
           previous->end_offset >= log_cleaner_allowed_offset(local) &&
           (!log->group->log_settings.compact ||
            manifest_log_bytes(previous, 0) <=
                2 * partition_log_size_bytes(local) + COMPACTED_SLACK_BYTES);
}

static void previous_read(struct remote_job *job, enum status status)
{
    struct group_backup *backup = container_of(job, struct group_backup, job);
    backup->has_previous = status == STATUS_OK && is_active(backup);
    if (!backup->has_previous) {
        partition_manifest_free(&backup->previous);
    }
    for (int role = 0; role < MANIFEST_LOGS && backup->has_previous; role++) {
        const struct partition *log = log_of(backup, role);
        const struct partition_cut *cut = &backup->cuts[backup->copied_count];
        int64_t end = cut->end_offsets[role];
        assert(log != NULL || end == 0);
        assert(backup->manifest.logs[role].segments.data == NULL);
        backup->manifest.logs[role] = (struct manifest_log){
            cut->start_offsets[role], end, end > 0 ? partition_epoch_at(log, end - 1) : -1};
        if (end == 0 || !can_continue(&backup->previous.logs[role], log, end)) {
            buffer_free(&backup->previous.logs[role].segments);
        }
    }
    backup->role = LOG_RECORDS;
    backup->offset = 0;
    finish(backup, status, &job->error);
}

static void add_segment(struct group_backup *backup, const struct remote_segment *segment)
{
    if (segment->end_offset > backup->offset &&
        backup->offset < backup->manifest.logs[backup->role].end_offset) {
        buffer_append(&backup->manifest.logs[backup->role].segments, segment, sizeof *segment);
        backup->offset = segment->end_offset;
        backup->progress.bytes += segment->size_bytes;
    }
}

/* Covers as much of the current log as stored segments can. */
static void add_stored(struct group_backup *backup, const struct partition *log)
{
    struct manifest_log *made = &backup->manifest.logs[backup->role];
    const struct manifest_log *previous = &backup->previous.logs[backup->role];
    const struct segment_list *list = partition_remote_segments(log);
    int64_t start = partition_start_offset(log);
    if (backup->offset < start) { /* also if retention has overtaken the copy */
        backup->progress.bytes -= (int64_t)manifest_log_bytes(made, 0);
        made->segments.length = 0;
        made->start_offset = start < made->end_offset ? start : made->end_offset;
        backup->offset = start;
    }
    for (size_t i = segment_list_find(list, backup->offset); i < list->count; i++) {
        add_segment(backup, segment_list_at(list, i));
    }
    for (size_t i = 0; i < manifest_log_count(previous) && previous->start_offset <= backup->offset;
         i++) {
        add_segment(backup, manifest_log_at(previous, i));
    }
    if (backup->offset < partition_log_start(log->log)) {
        backup->offset = partition_log_start(log->log); /* a gap between the tiers */
    }
}

static void copied(struct segment_copy *copy, enum status status)
{
    struct group_backup *backup = container_of(copy, struct group_backup, copy);
    if (status == STATUS_OK && copy->segment.size_bytes == 0) {
        backup->offset = copy->below;
    } else if (status == STATUS_OK) {
        assert(copy->segment.end_offset > backup->offset);
        add_segment(backup, &copy->segment);
        backup->progress.uploaded_bytes += copy->segment.size_bytes;
    }
    finish(backup, status, &copy->job.error);
}

static bool start_copy(struct group_backup *backup)
{
    for (; backup->role < MANIFEST_LOGS; backup->role++, backup->offset = 0) {
        struct partition *log = log_of(backup, backup->role);
        int64_t end = backup->manifest.logs[backup->role].end_offset;
        if (backup->offset < end) {
            add_stored(backup, log);
        }
        if (backup->offset < end) {
            backup->copy =
                (struct segment_copy){backup->leader, log, backup->offset, end, false, copied};
            segment_copy_start(&backup->copy);
            return true;
        }
    }
    return false;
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
        partition_manifest_free(&backup->previous);
        partition_manifest_free(&backup->manifest);
        backup->has_previous = false;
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
        backup->folder = remote_folder_of(log_of(backup, LOG_RECORDS));
        backup->job = (struct remote_job){REMOTE_COPY, read_previous, previous_read};
        remote_job_submit(leader->group->shard, &backup->job);
    } else if (backup->copied_count == backup->cut_count || !start_copy(backup)) {
        backup->confirm = (struct confirm){.done = confirmed};
        group_confirm(leader->group, &backup->confirm);
    }
    return true;
}
