/* Finding records by timestamp (KIP-33, KIP-79, KIP-734): the time index narrows the search to a
 * stretch of a segment, headers to a batch, and the records inside give the offset. Batches in
 * memory are looked at there. What cannot be unpacked is damage. */
#include <assert.h>

#include "storage/log_content.h"
#include "storage/verify/segment_check.h"

enum { VERIFIED_STEP_BYTES = 64 * 1024 };

/* The first record of the batch that is at or after the time, and not below the log's start. */
static enum status find_record(struct partition_log *log, struct view batch,
    const struct batch_header *header, int64_t timestamp_ms, struct batch_finder *finder,
    struct log_time_offset *found)
{
    struct log_time_offset wanted = {log->start_offset, timestamp_ms};
    enum status status = finder->find(finder, batch, header, &wanted);
    *found = status == STATUS_OK ? wanted : *found;
    return status;
}

/* Looks through the batches in memory, from the one with `offset` on. */
static enum status find_in_tail(struct partition_log *log, int64_t offset, int64_t timestamp_ms,
    struct batch_finder *finder, struct log_time_offset *found)
{
    const struct log_tail *tail = &log->content->tail;
    for (size_t i = log_tail_find(tail, offset); i < tail->count; i++) {
        struct view bytes = slice_view(log_tail_at(tail, i)->slice);
        struct batch_header header;
        enum status status = batch_read_header(bytes, &header);
        assert(status == STATUS_OK);
        if (header.max_timestamp < timestamp_ms) {
            continue;
        }
        status = find_record(log, bytes, &header, timestamp_ms, finder, found);
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    return STATUS_NOT_FOUND;
}

/* Looks through the batches of a file from `from` on. Each step of the verification is twice as
 * long as the one before, because each may repeat the search. */
static enum status find_in_file(struct partition_log *log, struct log_segment *segment,
    struct batch_place from, int64_t timestamp_ms, struct batch_finder *finder,
    struct log_time_offset *found)
{
    struct file *file;
    struct log_scan scan;
    struct batch_header header;
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t verified = from.position;
    uint64_t step_bytes = VERIFIED_STEP_BYTES;
    log_segment_scan(log, segment, file_ref(file), from.position, &scan);
    status = STATUS_NOT_FOUND;
    while (status == STATUS_NOT_FOUND && scan.position < scan.end) {
        status = STATUS_OK;
        if (scan.position >= verified) {
            verified = scan.end - scan.position < step_bytes ? scan.end
                                                             : scan.position + step_bytes;
            step_bytes *= 2;
            from.position = scan.position;
            status = segment_require(log, segment, from, &verified);
        }
        status = status == STATUS_OK ? log_scan_header(&scan, &header) : status;
        if (status != STATUS_OK) {
            break;
        }
        struct view bytes;
        bool may_have_it = header.max_timestamp >= timestamp_ms
            && batch_last_offset(&header) >= log->start_offset;
        status = may_have_it ? log_scan_batch(&scan, &header, &bytes) : STATUS_NOT_FOUND;
        if (status == STATUS_OK) {
            status = find_record(log, bytes, &header, timestamp_ms, finder, found);
        }
        from.offset = batch_last_offset(&header) + 1;
        log_scan_skip(&scan, &header);
    }
    log_scan_free(&scan);
    file_unref(file);
    bool answered = status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_IO
        || status == STATUS_BUSY;
    return answered ? status : STATUS_CORRUPT;
}

/* Whether the batch that ends with this offset is in memory, and has this max timestamp. */
static bool is_in_tail(const struct partition_log *log, int64_t offset, int64_t timestamp_ms)
{
    const struct log_tail *tail = &log->content->tail;
    struct batch_header header;
    size_t number = log_tail_find(tail, offset);
    return number < tail->count
        && batch_read_header(slice_view(log_tail_at(tail, number)->slice), &header) == STATUS_OK
        && batch_last_offset(&header) == offset && header.max_timestamp == timestamp_ms;
}

/* Where in the file to begin: at the batch of the last time entry that is below the wanted time. An
 * entry that is not that batch's max timestamp is not followed. */
static enum status start_position(struct partition_log *log, struct log_segment *segment,
    int64_t timestamp_ms, struct batch_place *from)
{
    char path[FILE_PATH_MAX];
    struct log_time_entry entry;
    struct batch_header header;
    uint64_t position;
    *from = (struct batch_place){0, segment->base_offset};
    log_content_path(log, segment->base_offset, LOG_FILE_TIME_INDEX, path);
    if (timestamp_ms <= 0) {
        return STATUS_OK;
    }
    enum status status = log_index_find_time(log->shard, &segment->times, path, timestamp_ms - 1,
        &entry);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    int64_t bound = segment_written_bound(log->content, segment);
    int64_t offset = status == STATUS_OK ? segment->base_offset + entry.offset : -1;
    if (offset >= bound && is_in_tail(log, offset, entry.timestamp_ms)) {
        return STATUS_NOT_FOUND; /* all written batches are older */
    }
    if (status == STATUS_OK) {
        status = offset < segment->base_offset || offset >= bound ? STATUS_NOT_FOUND
            : log_segment_locate(log, segment, offset, &position, &header);
    }
    if (status == STATUS_OK && batch_last_offset(&header) == offset
        && header.max_timestamp == entry.timestamp_ms) {
        *from = (struct batch_place){position, header.base_offset};
    } else if (status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
        segment_rebuild_indexes(log, segment);
        status = STATUS_OK;
    }
    return status;
}

static enum status find_in_segment(struct partition_log *log, struct log_segment *segment,
    int64_t timestamp_ms, struct batch_finder *finder, struct log_time_offset *found)
{
    struct batch_place from;
    if (segment->written_bytes == 0) {
        return STATUS_NOT_FOUND;
    }
    enum status status = start_position(log, segment, timestamp_ms, &from);
    return status == STATUS_OK ? find_in_file(log, segment, from, timestamp_ms, finder, found)
                               : status;
}

enum status partition_log_find_time(struct partition_log *log, int64_t timestamp_ms,
    struct batch_finder *finder, struct log_time_offset *found)
{
    struct log_content *content = log->content;
    *found = (struct log_time_offset){-1, -1, -1};
    enum status status = STATUS_NOT_FOUND;
    if (content == NULL) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < content->segment_count && status == STATUS_NOT_FOUND; i++) {
        struct log_segment *segment = content->segments[i];
        if (segment->max_timestamp >= timestamp_ms
            || (segment->check != NULL && segment->check->lacks_timestamps)) {
            status = find_in_segment(log, segment, timestamp_ms, finder, found);
        }
    }
    if (status == STATUS_NOT_FOUND) {
        status = find_in_tail(log, log->start_offset, timestamp_ms, finder, found);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status partition_log_find_max_time(struct partition_log *log, struct batch_finder *finder,
    struct log_time_offset *found)
{
    struct log_content *content = log->content;
    int64_t largest = -1;
    *found = (struct log_time_offset){-1, -1, -1};
    for (size_t i = 0; content != NULL && i < content->segment_count; i++) {
        int64_t segment = content->segments[i]->max_timestamp;
        const struct segment_check *check = content->segments[i]->check;
        if (check != NULL && check->lacks_timestamps) {
            return STATUS_CORRUPT;
        }
        largest = segment > largest ? segment : largest;
    }
    return largest < 0 ? STATUS_OK : partition_log_find_time(log, largest, finder, found);
}
