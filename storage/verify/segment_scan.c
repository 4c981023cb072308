/* Verifies a whole segment in the background, and rebuilds its offset and time index if an entry
 * was wrong. The rebuilt entries overwrite the old ones in place and have their number, so readers
 * and the writer of an active segment need not know. */
#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/work_watch.h"
#include "storage/verify/segment_check.h"

enum { STEP_BYTES = 16 * 1024 * 1024 };

struct segment_scan {
    struct log_job job;
    struct segment_user user;
    struct batch_check batches;
    struct log_corruption found;
    struct log_segment *rebuilt; /* its indexes are in memory */
    int64_t interval_bytes;
    uint64_t offsets_bytes; /* of the files when the scan began */
    uint64_t times_bytes;
    int64_t unsaved_from;
    bool is_incomplete; /* corrupt batches were left out */
    char directory[FILE_PATH_MAX];
};

static struct segment_scan *scan_of(struct log_job *job)
{
    return container_of(job, struct segment_scan, job);
}

static void end_scan(struct segment_scan *scan)
{
    assert(scan->user.segment == NULL || scan->user.segment->check->is_verifying);
    struct log_segment *segment = segment_user_remove(&scan->user);
    if (segment != NULL) {
        segment->check->is_verifying = false;
    }
    if (segment != NULL && scan->is_incomplete && segment->check->has_bad_index) {
        segment_rebuild_indexes(scan->user.log, segment); /* it may be repaired by now */
    }
    log_segment_free(NULL, scan->rebuilt);
    log_epochs_free(&scan->batches.epochs);
    free(scan);
}

/* The relative offset of the first entry that is not in the file. */
static int64_t first_unsaved(const struct log_index *offsets)
{
    const struct buffer *first = offsets->flying.length > 0 ? &offsets->flying : &offsets->pending;
    return first->length > 0 ? log_index_load_offset(first->data).offset : INT64_MAX;
}

/* The entries in memory must continue those in the files. */
static void drop_unsaved(struct log_segment *rebuilt, int64_t from)
{
    struct buffer *offsets = &rebuilt->offsets.pending;
    struct buffer *times = &rebuilt->times.pending;
    while (offsets->length > 0 &&
           log_index_load_offset(offsets->data + offsets->length - LOG_OFFSET_ENTRY_BYTES).offset >=
               from) {
        offsets->length -= LOG_OFFSET_ENTRY_BYTES;
    }
    while (times->length > 0 &&
           log_index_load_time(times->data + times->length - LOG_TIME_ENTRY_BYTES).offset >= from) {
        times->length -= LOG_TIME_ENTRY_BYTES;
    }
}

/* Any subset of an index is valid, and so is a repeated entry. The last one always stays, because
 * it has the segment's max timestamp. */
static void fit_entries(struct log_index *index, uint64_t length_bytes)
{
    assert(length_bytes % index->entry_bytes == 0);
    assert(index->written_bytes == 0);
    struct buffer *entries = &index->pending;
    struct buffer last = {0};
    if (entries->length == 0) {
        return;
    }
    entries->length -= index->entry_bytes;
    buffer_append(&last, entries->data + entries->length, index->entry_bytes);
    if (entries->length >= length_bytes) {
        entries->length = length_bytes == 0 ? 0 : (size_t)length_bytes - index->entry_bytes;
    }
    while (entries->length < length_bytes) {
        buffer_append(entries, last.data, last.length);
    }
    buffer_free(&last);
}

static enum status write_indexes(struct log_job *job)
{
    assert(!scan_of(job)->is_incomplete);
    struct segment_scan *scan = scan_of(job);
    enum status status = STATUS_OK;
    for (int kind = LOG_FILE_INDEX; kind <= LOG_FILE_TIME_INDEX && status == STATUS_OK; kind++) {
        char path[FILE_PATH_MAX];
        struct file *file = NULL;
        struct buffer *entries = &log_segment_index(scan->rebuilt, kind)->pending;
        struct iovec part = {entries->data, entries->length};
        log_file_path(scan->directory, scan->batches.segment, kind, path);
        status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
        status = status == STATUS_OK && part.iov_len > 0 ? file_write(file, 0, &part, 1) : status;
        status = status == STATUS_OK ? file_sync(file) : status;
        file_unref(file);
    }
    return status;
}

static void indexes_written(struct log_job *job, enum status status)
{
    struct segment_scan *scan = scan_of(job);
    struct log_segment *segment = scan->user.segment;
    if (segment != NULL && status == STATUS_OK) {
        segment->check->has_bad_index = false;
        segment->check->lacks_timestamps = false;
        if (scan->rebuilt->max_timestamp > segment->max_timestamp) {
            segment->max_timestamp = scan->rebuilt->max_timestamp;
            segment->max_timestamp_offset = scan->rebuilt->max_timestamp_offset;
        }
        job->shard->stats.index_rebuilds++;
        log_warn("log", "Rebuilt the offset and time index of %s/%020lld.log.", scan->directory,
                 (long long)segment->base_offset);
    }
    end_scan(scan);
}

static void note_batch(void *context, uint64_t position, const struct batch_header *header)
{
    assert(position <= INT32_MAX);
    struct segment_scan *scan = context;
    bool is_last = position + batch_size_bytes(header) == scan->batches.end;
    bool needs_entry = is_last && scan->rebuilt->last_index_offset < 0;
    if (needs_entry) {
        scan->rebuilt->bytes_since_index++; /* the interval of 0 then makes an entry */
    }
    if (batch_last_offset(header) - scan->batches.segment <= INT32_MAX) {
        log_segment_index_batch(scan->rebuilt, needs_entry ? 0 : scan->interval_bytes, position,
                                header);
    }
    if (scan->batches.has_pair) {
        int32_t relative = (int32_t)(batch_last_offset(header) - scan->batches.segment);
        gap_entries_add_pair(scan->rebuilt, (struct log_offset_entry){relative, (int32_t)position});
    }
}

static enum status run_step(struct log_job *job)
{
    work_watch_name("verifying a segment");
    assert(scan_of(job)->batches.position < scan_of(job)->batches.end);
    struct segment_scan *scan = scan_of(job);
    char path[FILE_PATH_MAX];
    log_file_path(scan->directory, scan->batches.segment, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_READ, &scan->batches.file);
    if (status == STATUS_OK) {
        status = batch_check_run(&scan->batches, scan->batches.position + STEP_BYTES, &scan->found);
        file_unref(scan->batches.file);
    }
    return status;
}

static void step_done(struct log_job *job, enum status status)
{
    struct segment_scan *scan = scan_of(job);
    struct log_segment *segment = scan->user.segment;
    struct log_shard *shard = job->shard;
    if (segment != NULL && status == STATUS_CORRUPT) {
        segment_add_corruption(scan->user.log, segment, &scan->found);
        scan->batches.position += scan->found.length_bytes;
        scan->batches.offset = scan->found.next_offset;
        scan->is_incomplete = true;
        status = STATUS_OK;
    }
    bool goes_on = segment != NULL && status == STATUS_OK;
    if (goes_on && scan->batches.position < scan->batches.end) {
        log_writer_submit_read(shard->writer, shard, job);
    } else if (goes_on && !scan->is_incomplete && segment->check->has_bad_index) {
        segment->check->has_rebuilt_indexes = true;
        log_segment_end_times(scan->rebuilt);
        drop_unsaved(scan->rebuilt, scan->unsaved_from);
        fit_entries(&scan->rebuilt->offsets, scan->offsets_bytes);
        fit_entries(&scan->rebuilt->times, scan->times_bytes);
        *job = (struct log_job){.run = write_indexes, .done = indexes_written};
        log_writer_submit(shard->writer, shard, job);
    } else {
        end_scan(scan);
    }
}

static void start_scan(struct partition_log *log, struct log_segment *segment)
{
    struct segment_check *check = segment_check_of(segment);
    bool is_being_swapped = segment->log.file != NULL && !list_contains(&segment->log.use);
    if (check->is_verifying || segment->written_bytes == 0 || is_being_swapped) {
        return;
    }
    struct segment_scan *scan = memory_new_zero(1, sizeof *scan);
    check->is_verifying = true;
    segment_user_add(&scan->user, log, segment);
    log_directory_path(&log->identity, scan->directory);
    scan->batches =
        segment_check_start(log, segment, (struct batch_place){0, segment->base_offset});
    scan->batches.each = note_batch;
    scan->batches.context = scan;
    scan->rebuilt = log_segment_new(segment->base_offset, 0);
    scan->interval_bytes = log->settings->index_interval_bytes;
    scan->offsets_bytes = segment->offsets.written_bytes;
    scan->times_bytes = segment->times.written_bytes;
    scan->unsaved_from = first_unsaved(&segment->offsets);
    scan->job = (struct log_job){.run = run_step, .done = step_done};
    log_writer_submit_read(log->shard->writer, log->shard, &scan->job);
}

void log_verify_segment(struct partition_log *log, int64_t offset)
{
    if (partition_log_segment_count(log) > 0) {
        start_scan(log, log->content->segments[log_segment_at(log->content, offset)]);
    }
}

void segment_rebuild_indexes(struct partition_log *log, struct log_segment *segment)
{
    struct segment_check *check = segment_check_of(segment);
    check->has_bad_index = !check->has_rebuilt_indexes;
    if (check->has_bad_index && check->corrupt_count == 0) {
        start_scan(log, segment);
    }
}
