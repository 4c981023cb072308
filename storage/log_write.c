/* Getting batches into files: one job at a time for each log, made from what waits in memory.
 *
 * A job belongs to one segment. It carries references to the batches' blocks and copies of
 * everything else, so that the log may go away while it runs. The writer makes directory and files
 * when they are missing, writes batches, and syncs when the job says so: at the end of a segment,
 * when enough is not synced, and for a flush. Then it also writes indexes and small files. Back on
 * the shard, the batches may leave memory and the next job is made. A failed job takes the writer
 * offline, and with it every log of the directory.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "storage/cache/log_cache.h"
#include "storage/log_content.h"
#include "storage/flush/log_write_job.h"
#include "storage/flush/unsaved.h"
#include "storage/flush/write_pacer.h"
#include "storage/bypass/log_places.h"

enum { TRIM_AT_ONCE = 64, JOB_BATCHES_MAX = 4096, JOB_BYTES_MAX = 8 * 1024 * 1024,
    UNREAD_PATIENCE = 16, PLACED_PATIENCE = 4, GATHERED_PART = 4, SPREAD_LOGS = 4 };

/* A snapshot costs as much as its table is large. A large table is therefore saved only after so
 * many appended bytes for each producer; recovery replays those. A batch counts with a min size. */
enum { LARGE_TABLE_PRODUCERS = 256, SNAPSHOT_SPACING_BYTES = 3072, REPLAYED_BATCH_BYTES = 512 };

/* Back on the shard ------------------------------------------------------------------------- */

static void free_write(struct log_write *write)
{
    for (size_t i = 0; i < write->batch_count; i++) {
        block_unref(write->blocks[i]);
    }
    file_unref(write->log_file);
    buffer_free(&write->offsets);
    buffer_free(&write->times);
    buffer_free(&write->aborted);
    buffer_free(&write->epochs);
    buffer_free(&write->snapshot);
    memory_free(write->blocks);
    memory_free(write->parts);
    memory_free(write->skips);
    memory_free(write->directory);
    memory_free(write->data_path);
    memory_free(write);
}

void log_end_waiters(struct partition_log *log, enum status status)
{
    struct log_content *content = log->content;
    int64_t synced = content->synced_offset;
    struct list ready;
    struct list_link *link;
    list_init(&ready);
    while ((link = list_first(&content->waiters)) != NULL) {
        struct log_waiter *waiter = container_of(link, struct log_waiter, link);
        if (status == STATUS_OK && waiter->target_offset > synced) {
            break; /* they wait in order */
        }
        list_remove(link);
        list_push_back(&ready, link);
    }
    /* From here on the log is not touched: a waiter may close it. */
    while ((link = list_pop_front(&ready)) != NULL) {
        struct log_waiter *waiter = container_of(link, struct log_waiter, link);
        waiter->done(waiter->context, status, synced);
        memory_free(waiter);
    }
}

static struct log_segment *find_segment(struct log_content *content, int64_t base_offset)
{
    if (content->segment_count == 0) {
        return NULL;
    }
    struct log_segment *segment = content->segments[log_segment_at(content, base_offset)];
    return segment->base_offset == base_offset ? segment : NULL;
}

static void note_segment_written(struct partition_log *log, struct log_segment *segment,
    struct log_write *write)
{
    log_handle_put(log->shard, &segment->log, write->log_file);
    write->log_file = NULL;
    segment->dirty_bytes = log_write_job_dirty_bytes(write);
    segment->on_disk = true;
    segment->written_bytes = write->position + write->bytes;
    assert(segment->written_bytes <= segment->size_bytes);
    segment->synced_bytes = write->sync ? segment->written_bytes : segment->synced_bytes;
    segment->placed_unsynced = write->sync ? 0 : segment->placed_unsynced;
    segment->finished = write->finishes;
    log->shard->stats.compacted_rolls += write->finishes && log->settings->compact ? 1 : 0;
    log_index_landed(&segment->offsets);
    log_index_landed(&segment->times);
    log_index_landed(&segment->aborted);
}

/* A sync reaches up to where the segment's successor starts: after an open, batches of later
 * segments count as written, but were not synced. The segment may also lie below the synced offset,
 * if the open has read it again. */
static void note_synced(struct log_content *content, const struct log_segment *segment)
{
    int64_t synced = content->written_offset;
    size_t next = log_segment_at(content, segment->base_offset) + 1;
    if (next < content->segment_count) {
        synced = min_i64(synced, content->segments[next]->base_offset);
    }
    content->synced_offset = max_i64(content->synced_offset, synced);
    content->records_unsynced = 0;
    content->unsynced_since_ms = content->synced_offset == content->log->next_offset
        ? -1 : content->dirty_since_ms;
}

/* Where a snapshot stands among those kept, newest first; LOG_SNAPSHOTS_KEPT behind them all. */
static size_t snapshot_place(const struct log_content *content, int64_t offset)
{
    size_t place = 0;
    while (place < LOG_SNAPSHOTS_KEPT && content->snapshots[place] > offset) {
        place++;
    }
    return place;
}

static bool has_snapshot(const struct log_content *content, int64_t offset)
{
    size_t place = snapshot_place(content, offset);
    return place < LOG_SNAPSHOTS_KEPT && content->snapshots[place] == offset;
}

static void note_snapshot(struct log_content *content, struct log_write *write)
{
    if (write->snapshot.length > 0 && write->sync
        && write->snapshot_offset >= content->unsaved_offset) {
        buffer_free(&content->unsaved_snapshot);
    }
    if (write->keeps_snapshot) {
        content->unsaved_snapshot = write->snapshot;
        content->unsaved_offset = write->snapshot_offset;
        write->snapshot = (struct buffer){0};
    }
    if (write->snapshot.length == 0 || has_snapshot(content, write->snapshot_offset)) {
        return;
    }
    size_t place = snapshot_place(content, write->snapshot_offset);
    assert(place < LOG_SNAPSHOTS_KEPT);
    for (size_t i = LOG_SNAPSHOTS_KEPT - 1; i > place; i--) {
        content->snapshots[i] = content->snapshots[i - 1];
    }
    content->snapshots[place] = write->snapshot_offset;
}

static void note_written(struct partition_log *log, struct log_write *write)
{
    struct log_content *content = log->content;
    struct log_segment *segment = find_segment(content, write->base_offset);
    assert(segment != NULL);
    note_segment_written(log, segment, write);
    if (write->trims) {
        log_places_trimmed(content->places, write->finishes ? 0 : write->placed_end);
    }
    content->directory_made = true;
    content->gaps_noted = content->gaps_noted || write->note_gaps;
    content->metadata_durable = content->metadata_durable || write->sync;
    content->names_unsynced = content->names_unsynced && !write->sync_names;
    assert(content->unwritten_bytes >= write->bytes);
    content->unwritten_bytes -= write->bytes;
    log->shard->unwritten_bytes -= write->bytes;
    content->tail.written += write->batch_count;
    assert(content->tail.written <= content->tail.count);
    content->written_offset = write->end_offset;
    if (write->is_nested) {
        log_drop_tail(log, SIZE_MAX); /* no client reads it, so the tails of topics come first */
    }
    if (write->sync) {
        note_synced(content, segment);
        content->last_synced = write->last_batch;
        log->shard->stats.syncs++;
    }
    note_snapshot(content, write);
    log->shard->stats.writes++;
    log->shard->stats.written_bytes += write->bytes;
}

/* With the default settings, a log is written after 256 KiB or 200 ms. A follower without a
 * reader in the last minute gathers up to 4 MiB or 3.2 s, while unwritten data is below a
 * quarter of ottla.fetch.tail.bytes. Other logs gather as long if their shard has more than
 * 256 KiB unwritten, or SPREAD_LOGS logs that wait. A log is synced after 4 MiB, or after up to
 * 64 MiB if it has no readers or syncs are slow. */

/* How many times more of a log without readers is gathered for one write, and for one sync. */
static size_t patience(const struct partition_log *log)
{
    return log_has_readers(log) ? 1 : UNREAD_PATIENCE;
}

/* Placed batches are in the file already, but leave memory only after a job. */
static bool is_enough(const struct partition_log *log)
{
    const struct log_tail *tail = &log->content->tail;
    bool is_placed = tail->count > 0 && log_tail_at(tail, tail->count - 1)->is_placed;
    return log->content->unwritten_bytes
        >= log->shard->settings.write_after_bytes * (is_placed ? PLACED_PATIENCE : patience(log));
}

static bool has_unwritten(const struct log_content *content)
{
    return content->tail.written < content->tail.count;
}

/* Whether a job is wanted without new batches: a segment to end or make, or a flush. */
static bool wants_job(const struct log_content *content)
{
    struct log_segment *active = log_active(content);
    bool unfinished = content->segment_count > 1
        && !content->segments[content->segment_count - 2]->finished;
    struct list_link *last = list_last(&content->waiters);
    bool flush = last != NULL
        && container_of(last, struct log_waiter, link)->target_offset > content->synced_offset;
    return flush || unfinished || content->sync_wanted
        || (content->places != NULL && content->places->untrimmed >= 0)
        || (active != NULL && !active->on_disk && !has_unwritten(content));
}

void log_write_more(struct partition_log *log)
{
    struct log_content *content = log->content;
    if (wants_job(content) || is_enough(log)) {
        log_write_submit(log);
    } else if (has_unwritten(content) && !list_contains(&content->dirty)) {
        list_push_back(&log->shard->dirty, &content->dirty);
    }
}

static void write_done(struct log_job *job, enum status status)
{
    struct log_write *write = container_of(job, struct log_write, job);
    struct partition_log *log = write->log;
    if (log == NULL) {
        free_write(write);
        return;
    }
    struct log_content *content = log->content;
    assert(content->flying == write);
    content->flying = NULL;
    if (status == STATUS_OK) {
        note_written(log, write);
    } else if (log->status == STATUS_OK) {
        log->status = status;
    }
    free_write(write);
    if (status == STATUS_OK) {
        log_drop_below_start(log, log->shard->now_ms);
        log_write_more(log);
    }
    log_end_waiters(log, status);
}

static bool is_still_needed(struct log_job *job)
{
    return container_of(job, struct log_write, job)->log != NULL;
}

void log_write_orphan(struct partition_log *log)
{
    if (log->content->flying != NULL) {
        log->content->flying->log = NULL;
        log->content->flying = NULL;
    }
}

void partition_log_cancel_write(struct partition_log *log)
{
    if (log->content != NULL && log->content->flying != NULL) {
        atomic_store(&log->content->flying->is_cancelled, true);
        log_write_orphan(log);
    }
}

/* Making a job ------------------------------------------------------------------------------ */

/* The first segment that is not finished; there is always one. */
static struct log_segment *segment_to_write(struct log_content *content, bool *is_active)
{
    size_t at = content->segment_count - 1;
    while (at > 0 && !content->segments[at - 1]->finished) {
        at--;
    }
    *is_active = at == content->segment_count - 1;
    return content->segments[at];
}

/* Takes the batches of the segment that are not written; whether these were all of them. */
static bool collect_batches(struct log_content *content, struct log_segment *segment,
    struct log_write *write)
{
    const struct log_tail *tail = &content->tail;
    size_t count = 0;
    size_t bytes = 0;
    size_t at = tail->written;
    int64_t placing_from = log_places_writing_from(content->places);
    int64_t held_from = log_cache_held_from(content->log);
    bool has_places = false;
    placing_from = held_from < placing_from ? held_from : placing_from;
    while (at + count < tail->count && count < JOB_BATCHES_MAX && bytes < JOB_BYTES_MAX
        && log_tail_at(tail, at + count)->segment == segment->base_offset
        && log_tail_at(tail, at + count)->base_offset < placing_from) {
        has_places = has_places || log_tail_at(tail, at + count)->is_placed;
        bytes += log_tail_at(tail, at + count)->slice.length;
        count++;
    }
    write->parts = memory_new(count * sizeof *write->parts);
    write->blocks = memory_new(count * sizeof(struct block *));
    write->skips = has_places ? memory_new_zero(count, sizeof *write->skips) : NULL;
    for (size_t i = 0; i < count; i++) {
        struct tail_batch *batch = log_tail_at(tail, at + i);
        struct iovec *last = write->part_count == 0 ? NULL : &write->parts[write->part_count - 1];
        write->blocks[i] = block_ref(batch->slice.block);
        size_t length = batch->is_placed ? 0 : batch->slice.length;
        bool continues = last != NULL && (!has_places || write->skips[write->part_count - 1] == 0)
            && (uint8_t *)last->iov_base + last->iov_len == batch->slice.data;
        if (continues) {
            last->iov_len += length;
        } else if (last == NULL || !batch->is_placed) {
            write->parts[write->part_count++] =
                (struct iovec){(void *)(uintptr_t)batch->slice.data, length};
        }
        if (batch->is_placed) {
            write->skips[write->part_count - 1] += (uint32_t)batch->slice.length;
            segment->placed_unsynced += batch->slice.length;
        }
        write->end_offset = batch->last_offset + 1;
    }
    write->batch_count = count;
    write->bytes = bytes;
    return at + count == tail->count || log_tail_at(tail, at + count)->segment
        != segment->base_offset;
}

static void launch_index(struct log_index *index, struct buffer *copy, uint64_t *position)
{
    log_index_launch(index);
    *position = index->written_bytes;
    buffer_append(copy, index->flying.data, index->flying.length);
}

/* Recovery takes a placed batch with an index entry for committed, so held ones get none yet. */
static void launch_offsets(const struct log_content *content, struct log_index *index,
    struct log_write *write)
{
    launch_index(index, &write->offsets, &write->offsets_position);
    size_t kept = index->flying.length;
    while (content->is_held && kept > 0 && write->base_offset
        + log_index_load_offset(index->flying.data + kept - LOG_OFFSET_ENTRY_BYTES).offset
        >= content->held_from) {
        kept -= LOG_OFFSET_ENTRY_BYTES;
    }
    if (kept < index->flying.length) {
        buffer_append(&index->pending, index->flying.data + kept, index->flying.length - kept);
        index->flying.length = write->offsets.length = kept;
    }
}

static struct file *ref_or_null(const struct log_handle *handle)
{
    return handle->file == NULL ? NULL : file_ref(handle->file);
}

/* The producers as of the batches this job makes durable, or as of the last roll. */
static void add_snapshot(struct partition_log *log, struct log_write *write)
{
    struct log_content *content = log->content;
    write->old_snapshot = -1;
    size_t count = log->producers != NULL ? producer_state_count(log->producers) : 0;
    content->snapshot_due_bytes -=
        (int64_t)(write->bytes + write->batch_count * REPLAYED_BATCH_BYTES);
    bool is_due = count < LARGE_TABLE_PRODUCERS || content->snapshot_due_bytes <= 0;
    /* A checkpoint waits for a flush, so a snapshot there spares recovery the replay, although
     * under load the table is ahead of what the job writes. */
    bool whole = write->end_offset == log->next_offset;
    /* Recovery takes a log without snapshots to have no producers below its checkpoint, and the
     * segments before a snapshot may be deleted. */
    bool wanted = (is_due && (whole || !list_is_empty(&content->waiters)))
        || content->snapshots[0] < 0 || write->finishes;
    bool has_roll = content->roll_snapshot_offset == write->end_offset;
    if (write->sync && wanted && content->producers_changed && !has_roll) {
        producer_state_save(partition_log_producers(log), write->end_offset, &write->snapshot);
        write->snapshot_offset = write->end_offset;
        content->producers_changed = !whole;
        content->snapshot_due_bytes = (int64_t)count * SNAPSHOT_SPACING_BYTES;
        /* A reader without the checkpoint needs one file, and replays at most this segment. */
        write->keeps_snapshot = unsaved_is_allowed(log) && count < LARGE_TABLE_PRODUCERS
            && !write->finishes && content->snapshots[0] >= write->base_offset
            && content->snapshots[0] < write->end_offset;
    } else if (content->roll_snapshot_offset >= 0
        && content->roll_snapshot_offset <= write->end_offset) {
        write->snapshot = content->roll_snapshot;
        write->snapshot_offset = content->roll_snapshot_offset;
        content->roll_snapshot = (struct buffer){0};
        content->roll_snapshot_offset = -1;
    }
    if (log->producers != NULL) {
        producer_state_release_history(log->producers, write->end_offset);
    }
    if (write->snapshot.length == 0 || write->keeps_snapshot
        || has_snapshot(content, write->snapshot_offset)) {
        return; /* no file is added */
    }
    if (snapshot_place(content, write->snapshot_offset) == LOG_SNAPSHOTS_KEPT) {
        buffer_free(&write->snapshot); /* newer ones are there */
    } else {
        write->old_snapshot = content->snapshots[LOG_SNAPSHOTS_KEPT - 1];
    }
}

/* Entries may be ahead of the job's batches; recovery drops those. */
static void add_aborted(struct log_segment *segment, struct log_write *write)
{
    launch_index(&segment->aborted, &write->aborted, &write->aborted_position);
    bool is_unsynced = segment->is_aborted_unsynced || write->aborted.length > 0;
    write->sync_aborted = is_unsynced && (write->sync || write->snapshot.length > 0);
    segment->is_aborted_unsynced = is_unsynced && !write->sync_aborted;
    segment->has_aborted_file = segment->has_aborted_file || is_unsynced;
}

/* A flush that takes several jobs needs only the last one's sync. On the journal's disk each job
 * syncs anyway, so that no sync holds up the journal for long. */
static bool ends_flush(const struct partition_log *log, const struct log_write *write)
{
    struct list_link *link = list_first(&log->content->waiters);
    bool is_cut = write->bytes >= JOB_BYTES_MAX || write->batch_count == JOB_BATCHES_MAX;
    bool may_skip = is_cut && write_pacer_has_own_disk(log_writer_pacer(log->shard->writer));
    return link != NULL && (!may_skip
        || container_of(link, struct log_waiter, link)->target_offset <= write->end_offset);
}

/* Whether the job must sync: a flush waits, the segment ends, or enough is not synced. */
static bool needs_sync(const struct partition_log *log, const struct log_segment *segment,
    const struct log_write *write)
{
    const struct log_content *content = log->content;
    uint64_t end = write->position + write->bytes;
    bool late = content->unsynced_since_ms >= 0 && log->settings->flush_ms != INT64_MAX
        && log->shard->now_ms - content->unsynced_since_ms >= log->settings->flush_ms;
    return ends_flush(log, write) || write->finishes || late || content->sync_wanted
        || end - segment->synced_bytes - segment->placed_unsynced
            >= write_pacer_sync_after_bytes(log_writer_pacer(log->shard->writer),
                   log->shard->settings.sync_after_bytes * patience(log))
        || content->records_unsynced >= log->settings->flush_messages;
}

static struct log_write *new_write(struct partition_log *log, struct log_segment *segment)
{
    char directory[FILE_PATH_MAX];
    struct log_write *write = memory_new_zero(1, sizeof *write);
    log_directory_path(&log->identity, directory);
    write->job.run = log_write_job_run;
    write->job.done = write_done;
    write->job.waits_for_space = is_still_needed;
    write->job.fatal = true;
    write->job.is_replayable = true;
    write->log = log;
    write->directory = memory_copy_text(directory);
    write->data_path = memory_copy_text(log->identity.data_path);
    write->job.sync_path = write->data_path;
    write->topic_id = log->identity.topic_id;
    write->is_nested = log->identity.subdirectory != NULL;
    write->base_offset = segment->base_offset;
    write->is_new = !segment->on_disk;
    write->position = segment->written_bytes;
    write->dirty_bytes = min_u64(segment->dirty_bytes, write->position);
    write->end_offset = log->content->written_offset;
    write->last_batch = log->content->last_batch;
    if (log->content->resync_segment == segment->base_offset) {
        write->resync = log->content->resync;
        log->content->resync = (struct resync){0};
    }
    if (log_writer_is_short_of_files(log->shard->writer)) {
        return write; /* a queued job would keep the files open */
    }
    write->log_file = ref_or_null(&segment->log);
    return write;
}

/* A flush ends before the held batches, so its sync does not wait for them. */
static bool must_wait(const struct partition_log *log)
{
    const struct log_content *content = log->content;
    if (!content->is_held || content->written_offset < content->held_from) {
        return log_places_delay_writes(log);
    }
    return list_is_empty(&content->waiters) || content->synced_offset >= content->held_from;
}

void log_write_submit(struct partition_log *log)
{
    struct log_content *content = log->content;
    list_unlink(&content->dirty);
    if (content->flying != NULL || content->segment_count == 0 || must_wait(log)) {
        return; /* the job in flight is followed by the next */
    }
    if (log->status != STATUS_OK) {
        return; /* a failed write is final: nothing follows it */
    }
    bool is_active;
    struct log_segment *segment = segment_to_write(content, &is_active);
    struct log_write *write = new_write(log, segment);
    bool all = collect_batches(content, segment, write);
    write->finishes = all && !is_active;
    write->note_gaps = content->has_gaps && !content->gaps_noted;
    if (content->places != NULL && content->places->wants_note) {
        write->note_placed = !content->places->is_noted;
        content->places->is_noted = true;
    }
    content->names_unsynced = content->names_unsynced || !segment->on_disk || write->note_gaps
        || write->note_placed;
    write->sync = needs_sync(log, segment, write);
    write->job.wants_pages = patience(log) > 1 && write->skips == NULL
        && write->bytes >= log->shard->settings.direct_from_bytes
        && !write_pacer_has_own_disk(log_writer_pacer(log->shard->writer));
    content->sync_wanted = content->sync_wanted && !is_active;
    write->make_directory = !content->directory_made
        || (write->sync && !content->metadata_durable);
    write->sync_names = write->sync && content->names_unsynced;
    write->job.sync = write->sync ? log_write_job_sync : NULL;
    if (write->sync && !(is_active && unsaved_keeps_indexes(log))) {
        launch_offsets(content, &segment->offsets, write);
        launch_index(&segment->times, &write->times, &write->times_position);
    }
    if (content->epochs_changed && write->sync) {
        log_epochs_save(&content->epochs, &write->epochs);
        content->epochs_changed = false;
    }
    write->trims = content->places != NULL && content->places->untrimmed == write->base_offset;
    write->placed_end = log_places_end(content->places, write->base_offset);
    add_snapshot(log, write);
    add_aborted(segment, write);
    content->dirty_since_ms = log->shard->now_ms;
    content->flying = write;
    log_writer_submit(log->shard->writer, log->shard, &write->job);
}

void log_mark_dirty(struct partition_log *log, int64_t now_ms)
{
    struct log_content *content = log->content;
    struct log_shard *shard = log->shard;
    shard->now_ms = now_ms > shard->now_ms ? now_ms : shard->now_ms;
    if (!list_contains(&content->dirty)) {
        content->dirty_since_ms = now_ms;
        list_push_back(&shard->dirty, &content->dirty);
    }
    if (content->flying == NULL && is_enough(log)) {
        log_write_submit(log);
    }
    if (shard->tail_bytes > shard->settings.tail_budget_bytes) {
        partition_log_trim(shard);
    }
}

/* All logs of a shard ----------------------------------------------------------------------- */

static bool is_far_over(const struct log_shard *shard)
{
    size_t budget = shard->settings.tail_budget_bytes;
    return shard->tail_bytes > budget + budget / 4;
}

/* The first log of the list, if it has waited for so long. */
static struct log_content *first_due(struct log_shard *shard, struct list *logs, int64_t wait_ms)
{
    struct list_link *link = list_first(logs);
    struct log_content *content =
        link == NULL ? NULL : container_of(link, struct log_content, dirty);
    return content != NULL && content->dirty_since_ms + wait_ms <= shard->now_ms ? content : NULL;
}

static bool has_several(const struct list *logs)
{
    struct list_link *link = list_first(logs);
    for (int i = 1; i < SPREAD_LOGS && link != NULL; i++) {
        link = list_next(logs, link);
    }
    return link != NULL;
}

/* A write past the page cache holds up the journal's on the same disk: those are to be few. A
 * load that is spread over many logs would cost many small writes, so logs with readers gather
 * too. */
static bool may_gather(const struct partition_log *log)
{
    const struct log_shard *shard = log->shard;
    bool is_spread = shard->unwritten_bytes > shard->settings.write_after_bytes
        || has_several(&shard->dirty) || has_several(&shard->gathering);
    return (patience(log) > 1 || is_spread) && log->content->directory_made
        && !wants_job(log->content)
        && log->settings->flush_ms == INT64_MAX && log->settings->flush_messages == INT64_MAX;
}

void partition_log_write_due(struct log_shard *shard)
{
    struct log_content *content;
    int64_t wait_ms = shard->settings.write_after_ms;
    while ((content = first_due(shard, &shard->dirty, wait_ms)) != NULL) {
        if (may_gather(content->log)) {
            list_remove(&content->dirty);
            list_push_back(&shard->gathering, &content->dirty);
        } else {
            log_write_submit(content->log);
        }
    }
    /* What is not written cannot leave memory, most of which is for readers. */
    bool has_room = shard->unwritten_bytes <= shard->settings.tail_budget_bytes / GATHERED_PART
        && !is_far_over(shard);
    wait_ms *= has_room ? UNREAD_PATIENCE : 1;
    while ((content = first_due(shard, &shard->gathering, wait_ms)) != NULL) {
        log_write_submit(content->log);
    }
}

void partition_log_trim(struct log_shard *shard)
{
    struct list_link *link = list_first(&shard->tails);
    for (int i = 0; link != NULL && i < TRIM_AT_ONCE; i++) {
        struct log_content *content = container_of(link, struct log_content, tail_use);
        link = list_next(&shard->tails, link);
        bool over = shard->tail_bytes > shard->settings.tail_budget_bytes;
        bool idle = content->last_append_ms + shard->settings.idle_tail_ms <= shard->now_ms;
        if (!over && !idle) {
            return;
        }
        size_t surplus = idle ? SIZE_MAX
                              : shard->tail_bytes - shard->settings.tail_budget_bytes;
        log_drop_tail(content->log, surplus);
        /* A full budget is the ordinary state under load: only well above it is a log written
         * before its time, or each append would cause a write of one batch. */
        if (is_far_over(shard) && has_unwritten(content)) {
            log_write_submit(content->log);
        }
    }
}

void partition_log_flush(struct partition_log *log,
    void (*done)(void *context, enum status status, int64_t synced_offset), void *context)
{
    assert(done != NULL);
    enum status status = partition_log_status(log);
    int64_t target = log_cache_stable_end(log);
    if (status != STATUS_OK || partition_log_synced(log) >= target) {
        done(context, status, partition_log_synced(log));
        return;
    }
    struct log_waiter *waiter = memory_new_zero(1, sizeof *waiter);
    waiter->target_offset = target;
    waiter->done = done;
    waiter->context = context;
    list_push_back(&log->content->waiters, &waiter->link);
    log_write_submit(log);
}
