/* One entry of about a chunk is in flight at a time. Each log ends with abort markers for the
 * transactions that were open at the cut.
 *
 * A lost object blocks the restore until it is back or the loss is accepted. Transactions that are
 * open before a gap are aborted in it: their abort markers may be lost, and a later commit of the
 * same producer would expose their records. */
#include "broker/replica/jobs/tiering/group_restore.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/append.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/space/full_disk.h"
#include "broker/replica/producers/past_producers.h"
#include "broker/store/restore_source.h"
#include "io/clock.h"
#include "protocol/control.h"
#include "protocol/records.h"
#include "storage/remote/last_upload.h"

/* A topic that joins a running cluster must not have the state of that cluster's producers. */
#define RETIRED_PRODUCER ((int64_t)1 << 62)

enum { HEAD_BYTES = 9, ENTRY_HEAD_BYTES = GROUP_PAYLOAD_PREFIX + HEAD_BYTES };

struct group_restore {
    struct remote_leader *leader;
    struct restore_source source;
    int32_t restored_count; /* of the group's partitions */
    int64_t bytes;
    int32_t partition; /* the current one */
    bool has_manifest;
    int role;
    size_t segment;        /* the next one of that log */
    int64_t gap_end;       /* no batch below it is appended to that log */
    bool is_lost;          /* the job has met a missing or corrupt object */
    const char *lost_part; /* LOST_PARTITION or LOST_DELAYED, for the job that reads the manifest */
    struct store_error damage; /* the loss that blocks the restore; empty: none */
    struct object_name folder;
    struct partition_manifest manifest;
    struct buffer batches;
    struct view rest; /* of those */
    struct remote_job job;
    struct proposal proposal;
    struct shard_task step;
    enum status status; /* of the proposal */
};

struct aborts {
    struct buffer *entry;
    int64_t cut_end;
    int64_t offset;
    int32_t epoch;
    int64_t below; /* for the markers' offsets */
};

static struct object_store *store_of(const struct group_restore *restore)
{
    const struct remote_node *node = restore->job.node;
    return node->store == NULL || (restore->source.is_cluster && node->source != NULL)
               ? node->source
               : node->store;
}

static struct partition *log_of(const struct group_restore *restore)
{
    struct group *group = restore->leader->group;
    assert(restore->restored_count < group->partition_count && restore->role < MANIFEST_LOGS);
    return group_log(
        group, group->partitions[restore->restored_count]->number | restore->role << 24, true);
}

static void finish(struct group_restore *restore, enum status status)
{
    buffer_free(&restore->batches);
    restore->rest = VIEW_NULL;
    remote_leader_done(restore->leader, status, &restore->job.error);
}

/* Whether the restore goes on without this part of the current partition. */
static bool accept_loss(struct group_restore *restore, const char *part, const char *reason)
{
    const struct group *group = restore->leader->group;
    store_fail(&restore->damage, STATUS_CORRUPT, "%.*s-%d: %s: %s", VIEW_PRINT(group->topic->name),
               restore->partition, part, reason);
    if (restore->source.accepts_loss) {
        log_warn("backup", "Restoring with a loss: %s.", restore->damage.text);
        restore->damage.text[0] = '\0';
    }
    return restore->source.accepts_loss;
}

static bool accept_gap(struct group_restore *restore, struct manifest_gap gap, const char *reason)
{
    struct store_error part;
    store_fail(&part, STATUS_CORRUPT, LOST_OFFSETS, gap.from, gap.to - 1);
    bool is_accepted =
        accept_loss(restore, restore->role == LOG_RECORDS ? part.text : LOST_DELAYED, reason);
    restore->gap_end = is_accepted ? gap.to : restore->gap_end;
    return is_accepted;
}

static void committed(struct proposal *proposal, enum status status)
{
    struct group_restore *restore = container_of(proposal, struct group_restore, proposal);
    restore->status = status;
    shard_defer(restore->leader->remote->shard, &restore->step);
}

/* Takes the entry, which has room for its head. */
static void propose(struct group_restore *restore, struct buffer *entry)
{
    struct group *group = restore->leader->group;
    struct store_error *error = &restore->job.error;
    enum status status = STATUS_OK;
    assert(entry->length > ENTRY_HEAD_BYTES);
    store_be32(entry->data,
               (uint32_t)log_owner_of(log_of(restore)->number) | (uint32_t)PAYLOAD_RESTORE << 24);
    entry->data[GROUP_PAYLOAD_PREFIX] = (uint8_t)restore->role;
    store_be64(entry->data + GROUP_PAYLOAD_PREFIX + 1,
               (uint64_t)restore->manifest.logs[restore->role].start_offset);
    struct slice payload = slice_of(block_copy(buffer_view(entry)), 0, entry->length);
    buffer_free(entry);
    restore->proposal = (struct proposal){.done = committed};
    if (payload.length > batch_limit_of_group_bytes(group)) {
        status = store_fail(error, STATUS_LIMIT,
                            "a batch does not fit the journal; raise journal.size.bytes");
    } else if (full_disk_rejects_produce(group, 1)) {
        status = store_fail(error, STATUS_NO_SPACE, "a disk is full");
    } else if (group_propose(group, payload, &restore->proposal) != RAFT_OK) {
        status = STATUS_BUSY;
    }
    block_unref(payload.block);
    if (status != STATUS_OK) {
        finish(restore, status);
    }
}

static void append_next(struct shard_task *task)
{
    struct group_restore *restore = container_of(task, struct group_restore, step);
    if (restore->status != STATUS_OK || !remote_leader_is_active(restore->leader)) {
        finish(restore, STATUS_CLOSED);
        return;
    }
    const struct manifest_log *wanted = &restore->manifest.logs[restore->role];
    int64_t from = partition_log_end(log_of(restore)->log);
    size_t max_bytes = batch_limit_of_group_bytes(restore->leader->group);
    struct buffer entry = {0};
    struct view batch;
    struct batch_header header;
    max_bytes = max_bytes < CHUNK_BYTES ? max_bytes : CHUNK_BYTES;
    buffer_extend(&entry, ENTRY_HEAD_BYTES);
    for (struct view rest = restore->rest;
         rest.length > 0 && batch_next(&rest, &batch, &header) == STATUS_OK &&
         (entry.length == ENTRY_HEAD_BYTES || entry.length + batch.length <= max_bytes);
         restore->rest = rest) {
        if (header.base_offset >= from && header.base_offset < wanted->end_offset &&
            batch_last_offset(&header) >= wanted->start_offset &&
            batch_last_offset(&header) >= restore->gap_end) {
            buffer_append(&entry, batch.data, batch.length);
        }
    }
    if (entry.length > ENTRY_HEAD_BYTES) {
        propose(restore, &entry);
        return;
    }
    assert(restore->rest.length == 0);
    restore->segment += restore->batches.length > 0;
    restore->bytes += (int64_t)restore->batches.length;
    buffer_free(&entry);
    finish(restore, STATUS_OK);
}

static enum status download(struct remote_job *job)
{
    struct group_restore *restore = container_of(job, struct group_restore, job);
    const struct remote_segment *segment =
        manifest_log_at(&restore->manifest.logs[restore->role], restore->segment);
    struct buffer *batches = &restore->batches;
    enum status status = remote_segment_download(store_of(restore), restore->folder.text, segment,
                                                 batches, &job->error);
    struct view rest = buffer_view(batches);
    struct view batch;
    struct batch_header header;
    while (status == STATUS_OK && batch_next(&rest, &batch, &header) == STATUS_OK) {
        if (batch_validate(batch, &header) != STATUS_OK) {
            status = store_fail(&job->error, STATUS_CORRUPT, "a batch in %s is corrupt",
                                restore->folder.text);
        } else if (!restore->source.is_cluster && header.producer_id >= 0) {
            header.producer_id |= RETIRED_PRODUCER;
            batch_seal(batches->data + (batch.data - batches->data), batch.length, &header);
        }
    }
    restore->is_lost = object_is_lost(store_of(restore), restore->folder.text, status);
    job->node->bytes[REMOTE_READ] += status == STATUS_OK ? batches->length : 0;
    return status;
}

static void downloaded(struct remote_job *job, enum status status)
{
    struct group_restore *restore = container_of(job, struct group_restore, job);
    restore->damage.text[0] = '\0';
    if (status != STATUS_CLOSED && restore->is_lost && remote_leader_is_active(restore->leader) &&
        accept_gap(restore,
                   manifest_log_range(&restore->manifest.logs[restore->role], restore->segment),
                   job->error.text)) {
        finish(restore, STATUS_OK);
        return;
    }
    restore->status = status;
    restore->rest = buffer_view(&restore->batches);
    append_next(&restore->step);
}

/* A leader with stale metadata may get here after clients have written: it leaves theirs alone. */
static void add_abort(void *context, const struct producer_info *producer)
{
    struct aborts *aborts = context;
    size_t position = aborts->entry->length;
    if (producer->transaction_first_offset >= 0 &&
        producer->transaction_first_offset < aborts->cut_end && position < CHUNK_BYTES / 16 &&
        aborts->offset < aborts->below) {
        batch_write_marker(aborts->entry, producer->producer_id, producer->epoch,
                           producer->coordinator_epoch, false, clock_wall_ms());
        batch_set_offset_and_epoch(aborts->entry->data + position, aborts->offset++, aborts->epoch);
    }
}

/* False if no transaction is open. */
static bool start_aborts(struct group_restore *restore, struct partition *log, int32_t epoch,
                         int64_t below)
{
    struct buffer entry = {0};
    struct aborts aborts = {&entry, restore->manifest.logs[restore->role].end_offset,
                            partition_log_end(log->log), epoch, below};
    buffer_extend(&entry, ENTRY_HEAD_BYTES);
    producer_state_each(partition_log_producers(log->log), add_abort, &aborts);
    if (entry.length == ENTRY_HEAD_BYTES) {
        buffer_free(&entry);
        return false;
    }
    propose(restore, &entry);
    return true;
}

/* A batch without records moves the log end offset. */
static void start_padding(struct group_restore *restore, const struct partition *log)
{
    const struct manifest_log *wanted = &restore->manifest.logs[restore->role];
    struct buffer entry = {0};
    uint8_t *batch =
        buffer_extend(&entry, ENTRY_HEAD_BYTES + BATCH_HEADER_BYTES) + ENTRY_HEAD_BYTES;
    batch_write_empty(batch, wanted->end_offset - 1);
    batch_set_offset_and_epoch(batch, wanted->end_offset - 1,
                               wanted->last_epoch >= 0 ? wanted->last_epoch : partition_epoch(log));
    propose(restore, &entry);
}

/* The next segment with offsets from this one on, or null. */
static const struct remote_segment *next_segment(struct group_restore *restore, int64_t offset)
{
    const struct manifest_log *wanted = &restore->manifest.logs[restore->role];
    for (; restore->segment < manifest_log_count(wanted); restore->segment++) {
        const struct remote_segment *segment = manifest_log_at(wanted, restore->segment);
        if (segment->end_offset > offset && offset < wanted->end_offset) {
            return segment;
        }
        restore->bytes += segment->size_bytes;
    }
    return NULL;
}

/* False if the current log is complete. */
static bool start_log(struct group_restore *restore, struct partition *log)
{
    const struct manifest_log *wanted = &restore->manifest.logs[restore->role];
    int64_t end = partition_log_end(log->log);
    int64_t offset = end > restore->gap_end ? end : restore->gap_end;
    const struct remote_segment *segment = next_segment(restore, offset);
    struct manifest_gap gap;
    if (end >= wanted->end_offset) {
        return start_aborts(restore, log, partition_epoch(log), INT64_MAX);
    }
    if (end > 0 && end < offset &&
        start_aborts(restore, log, partition_epoch_at(log, end - 1), offset)) {
        return true;
    }
    if (manifest_log_find_gap(wanted, offset, &gap) &&
        (segment == NULL || gap.from < segment->end_offset)) {
        finish(restore, accept_gap(restore, gap, LOST_IN_GAP) ? STATUS_OK : STATUS_CORRUPT);
    } else if (segment != NULL) {
        restore->is_lost = false;
        restore->job = (struct remote_job){REMOTE_COPY, download, downloaded};
        remote_job_submit(log->group->shard, &restore->job);
    } else {
        start_padding(restore, log);
    }
    return true;
}

/* The two delay logs refer to each other, so they are restored whole or not at all. */
static enum status check_delay_logs(struct group_restore *restore)
{
    struct store_error *error = &restore->job.error;
    enum status status = STATUS_OK;
    for (int role = LOG_INTAKE; role < MANIFEST_LOGS; role++) {
        const struct manifest_log *log = &restore->manifest.logs[role];
        status = log->gaps.length > 0 ? store_fail(error, STATUS_CORRUPT, LOST_IN_GAP) : status;
        for (size_t i = 0; i < manifest_log_count(log) && status == STATUS_OK; i++) {
            struct buffer batches = {0};
            status = remote_segment_download(store_of(restore), restore->folder.text,
                                             manifest_log_at(log, i), &batches, error);
            buffer_free(&batches);
        }
    }
    return status;
}

static enum status read_manifest(struct remote_job *job)
{
    struct group_restore *restore = container_of(job, struct group_restore, job);
    const struct restore_source *source = &restore->source;
    struct partition_manifest *manifest = &restore->manifest;
    const char *folder = restore->folder.text;
    partition_manifest_free(manifest);
    enum status status = restore_source_manifest(store_of(restore), source, restore->partition,
                                                 manifest, &job->error);
    int first_lost = status == STATUS_OK ? LOG_INTAKE : LOG_RECORDS;
    status = status == STATUS_OK ? check_delay_logs(restore) : status;
    restore->is_lost = object_is_lost(store_of(restore), folder, status);
    restore->lost_part = first_lost == LOG_RECORDS ? LOST_PARTITION : LOST_DELAYED;
    for (int role = first_lost; role < MANIFEST_LOGS && restore->is_lost; role++) {
        manifest_log_free(&manifest->logs[role]);
        status = STATUS_OK;
    }
    return status == STATUS_OK && source->to_last_upload
               ? last_upload_extend(store_of(restore), folder,
                                    (struct upload_filter){source->adopted_ms, source->epoch},
                                    manifest, &job->error)
               : status;
}

/* The source may have uploaded more since an earlier leader completed the log. That shows in
 * batches of this topic's own leader epochs, and the log then ends where they start. */
static void keep_earlier_end(struct group_restore *restore)
{
    const struct partition *log = log_of(restore);
    int64_t low = partition_start_offset(log);
    for (int64_t high = partition_log_end(log->log); low < high;) {
        int64_t middle = low + (high - low) / 2;
        if (partition_epoch_at(log, middle) <= restore->source.epoch) {
            low = middle + 1;
        } else {
            high = restore->manifest.logs[LOG_RECORDS].end_offset = middle;
        }
    }
}

static void manifest_read(struct remote_job *job, enum status status)
{
    struct group_restore *restore = container_of(job, struct group_restore, job);
    assert(!restore->has_manifest && restore->segment == 0);
    restore->damage.text[0] = '\0';
    restore->role = LOG_RECORDS;
    status = remote_leader_is_active(restore->leader) ? status : STATUS_CLOSED;
    if (status == STATUS_OK && restore->is_lost &&
        !accept_loss(restore, restore->lost_part, job->error.text)) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK && restore->source.to_last_upload) {
        keep_earlier_end(restore);
    }
    restore->has_manifest = status == STATUS_OK;
    finish(restore, status);
}

/* Partitions that were added to the topic meanwhile stay empty. */
static bool is_complete(const struct group_restore *restore)
{
    const struct group *group = restore->leader->group;
    return restore->restored_count == group->partition_count ||
           group->partitions[restore->restored_count]->number >= restore->source.partition_count;
}

bool group_restore_start(struct remote_leader *leader)
{
    struct group *group = leader->group;
    struct restore_source source;
    if (!restore_source_of(group->topic, &source)) {
        group_restore_free(leader->restore);
        leader->restore = NULL;
        return false;
    }
    if (leader->restore == NULL) {
        leader->restore = memory_new(sizeof *leader->restore);
        *leader->restore = (struct group_restore){leader, source, .step.run = append_next};
    }
    struct group_restore *restore = leader->restore;
    restore->source.accepts_loss =
        source.accepts_loss || (source.is_cluster && config_bool(group->shard->broker->config,
                                                                 CONFIG_OTTLA_RESTORE_ACCEPT_LOSS));
    for (; restore->has_manifest && restore->role < MANIFEST_LOGS;
         restore->role++, restore->segment = 0, restore->gap_end = 0) {
        if (restore->manifest.logs[restore->role].end_offset == 0) {
            continue;
        }
        struct partition *log = log_of(restore);
        if (log == NULL || log_shard_is_behind(group->dir->logs)) {
            return false; /* the controller's next request wakes it */
        }
        if (start_log(restore, log)) {
            return true;
        }
    }
    restore->restored_count += restore->has_manifest;
    restore->has_manifest = false;
    if (is_complete(restore)) {
        return false;
    }
    restore->partition = group->partitions[restore->restored_count]->number;
    restore->folder = object_name("%s%d/", source.folder.text, restore->partition);
    restore->job = (struct remote_job){REMOTE_COPY, read_manifest, manifest_read};
    remote_job_submit(group->shard, &restore->job);
    return true;
}

struct backup_progress group_restore_progress(const struct remote_leader *leader)
{
    const struct group_restore *restore = leader->restore;
    assert(leader->group != NULL);
    if (restore == NULL) {
        return (struct backup_progress){BACKUP_PENDING};
    }
    bool is_blocked = restore->damage.text[0] != '\0';
    return (struct backup_progress){is_complete(restore) ? BACKUP_DONE : BACKUP_PENDING,
                                    restore->bytes,
                                    .damage = is_blocked ? restore->damage.text : NULL};
}

enum status group_restore_apply(struct partition *partition, struct slice body, int64_t now_ms)
{
    if (body.length < HEAD_BYTES || body.data[0] >= LOG_ROLES) {
        return STATUS_CORRUPT;
    }
    struct partition *log =
        group_log(partition->group, partition->number | body.data[0] << 24, true);
    struct view rest = view_slice(slice_view(body), HEAD_BYTES, body.length - HEAD_BYTES);
    enum status status = log != NULL ? STATUS_OK : STATUS_IO;
    while (status == STATUS_OK && rest.length > 0) {
        struct view batch;
        struct batch_header header;
        status =
            batch_next(&rest, &batch, &header) != STATUS_OK
                ? STATUS_CORRUPT
                : partition_apply(log, PAYLOAD_GAP_BATCH,
                                  (struct slice){body.block, batch.data, batch.length}, now_ms);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (!log->group->is_restoring) {
        past_producers_merge(log, VIEW_EMPTY); /* it may have opened after the restore */
    }
    int64_t start = (int64_t)load_be64(body.data + 1);
    int64_t end = partition_log_end(log->log);
    log->next_offset = end > log->next_offset ? end : log->next_offset;
    return partition_log_delete_records(log->log, start < end ? start : end);
}

struct view group_restore_last_batch(struct view payload)
{
    struct view last = VIEW_EMPTY;
    if (payload.length < ENTRY_HEAD_BYTES || payload.data[GROUP_PAYLOAD_PREFIX] != LOG_RECORDS) {
        return last;
    }
    struct view rest = view_slice(payload, ENTRY_HEAD_BYTES, payload.length - ENTRY_HEAD_BYTES);
    struct view batch;
    struct batch_header header;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        last = batch;
    }
    return last;
}

void group_restore_free(struct group_restore *restore)
{
    if (restore != NULL) {
        assert(restore->batches.data == NULL);
        partition_manifest_free(&restore->manifest);
        free(restore);
    }
}
