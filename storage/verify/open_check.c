/* Only the end of each segment is read here. The rest is verified when it is first read. */
#include "storage/verify/open_check.h"

#include <assert.h>

#include "base/log.h"
#include "storage/verify/corrupt_replay.h"
#include "storage/verify/lost_successor.h"
#include "storage/verify/segment_check.h"

static enum status unless_invalid(enum status status)
{
    return status == STATUS_IO || status == STATUS_NO_FILES ? status : STATUS_OK;
}

static enum status header_at(struct file *file, uint64_t position, uint64_t end,
                             struct batch_header *header)
{
    struct log_scan scan;
    if (position >= end) {
        return STATUS_NOT_FOUND;
    }
    log_scan_start(&scan, file, position, end);
    enum status status = log_scan_header(&scan, header);
    log_scan_free(&scan);
    return status;
}

static int64_t next_base_offset(const struct log_content *content,
                                const struct log_segment *segment)
{
    size_t next = log_segment_at(content, segment->base_offset) + 1;
    return next < content->segment_count ? content->segments[next]->base_offset : INT64_MAX;
}

/* STATUS_UNSUPPORTED: the batch may be a newer release's, so the log must not open around it. */
static enum status check_magic(struct file *file, uint64_t position)
{
    uint8_t magic = 0;
    size_t got = 0;
    position += offsetof(struct batch_layout, magic);
    enum status status = file_read(file, position, &magic, 1, &got);
    return status == STATUS_OK && magic == BATCH_MAGIC + 1 ? STATUS_UNSUPPORTED : status;
}

/* The position of the first batch from `start` on that differs from its pair; else UINT64_MAX. */
static enum status find_moved(struct partition_log *log, struct log_segment *segment,
                              uint64_t start, uint64_t *position)
{
    char path[FILE_PATH_MAX];
    struct gap_reader pairs = {.path = path, .segment = segment->base_offset};
    struct file *file;
    struct log_scan scan;
    struct batch_header header;
    *position = UINT64_MAX;
    segment_pairs_path(log, segment, path);
    enum status status = path[0] == '\0' ? STATUS_NOT_FOUND : log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return unless_invalid(status);
    }
    log_scan_start(&scan, file, start, segment->size_bytes);
    while (*position == UINT64_MAX && (status = log_scan_header(&scan, &header)) == STATUS_OK) {
        *position = gap_reader_is_moved(&pairs, scan.position, &header) ? scan.position : *position;
        log_scan_skip(&scan, &header);
    }
    log_scan_free(&scan);
    return gap_reader_close(&pairs) != STATUS_OK ? pairs.failure : unless_invalid(status);
}

enum status open_check_batches(struct log_recover *recover, struct log_segment *segment,
                               uint64_t start)
{
    assert(start == 0 || start < segment->size_bytes);
    struct partition_log *log = recover->log;
    int64_t next_base = next_base_offset(log->content, segment);
    struct batch_check check = {.segment = segment->base_offset,
                                .position = start,
                                .offset = segment->base_offset,
                                .end = segment->size_bytes,
                                .has_gaps = log_may_have_gaps(log),
                                .has_tail = next_base > recover->recovery_point};
    check.end_offset = check.has_tail ? recover->recovery_point : next_base;
    recover->unknown_from = UINT64_MAX;
    /* The cleaner may have removed the batch that ended at the recovery point. */
    if (check.end_offset <= check.offset ||
        (check.has_tail && check.has_gaps && next_base != INT64_MAX)) {
        /* The replay indexes these batches again, so it must not pass one that has moved. */
        return next_base == INT64_MAX ? STATUS_OK
                                      : find_moved(log, segment, start, &recover->unknown_from);
    }
    segment_pairs_path(log, segment, check.index_path);
    check.epochs = recover->has_true_epochs && !log->content->has_unordered_epochs
                       ? log->content->epochs
                       : check.epochs;
    struct batch_header first = {.base_offset = check.offset};
    enum status status = log_segment_file(log, segment, &check.file);
    if (status == STATUS_OK && start > 0) {
        status = header_at(check.file, start, check.end, &first);
    }
    struct log_corruption found;
    check.offset = first.base_offset;
    while (status == STATUS_OK &&
           (status = batch_check_run(&check, check.end, &found)) == STATUS_CORRUPT) {
        bool reaches_end = found.position + found.length_bytes == check.end;
        if (reaches_end && next_base == INT64_MAX) {
            status = lost_successor_restore(log, &check);
        }
        if (status != STATUS_CORRUPT) {
            return status;
        }
        status = found.length_bytes == 0 ? STATUS_CORRUPT : check_magic(check.file, found.position);
        if (status == STATUS_OK && reaches_end && next_base != check.end_offset) {
            status = batch_check_last(&check);
        }
        if (status != STATUS_OK) {
            recover->unknown_from = found.position;
            break;
        }
        segment_add_corruption(log, segment, &found);
        segment->check->lacks_timestamps = true;
        check.position += found.length_bytes;
        check.offset = found.next_offset;
    }
    return unless_invalid(status);
}

enum status open_check_skip(struct log_recover *recover, struct log_segment *segment,
                            struct log_scan *scan)
{
    assert(scan->position <= segment->size_bytes);
    const struct log_corruption *range = segment_corruption_from(segment, scan->position);
    if (range != NULL && range->position == scan->position) {
        recover->expected = range->offset;
        enum status status = range->next_offset > recover->producers_from
                                 ? corrupt_replay(recover, segment, scan->file, range)
                                 : STATUS_OK;
        if (status != STATUS_OK) {
            return status;
        }
        scan->position += range->length_bytes;
        segment->bytes_since_index += range->length_bytes;
        recover->expected = range->next_offset;
        recover->expected_is_exact = true;
    }
    if (scan->position < recover->unknown_from) {
        return STATUS_OK;
    }
    enum status status = check_magic(scan->file, scan->position);
    return status == STATUS_OK ? STATUS_CORRUPT : status;
}

enum status open_check_entry(struct partition_log *log, struct log_segment *segment,
                             struct log_offset_entry entry, bool *is_true)
{
    struct file *file;
    struct batch_header header;
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = header_at(file, (uint64_t)entry.position, segment->size_bytes, &header);
    *is_true =
        status == STATUS_OK && batch_last_offset(&header) == segment->base_offset + entry.offset;
    return unless_invalid(status);
}

struct walk {
    int64_t offset; /* after the last header */
    struct batch_header last;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
};

/* Reads headers from the last index entry at or below `offset` to the batch that has it, or to the
 * end. STATUS_CORRUPT: the entry is wrong, or the headers do not continue each other. */
static enum status walk_to(struct partition_log *log, struct log_segment *segment, int64_t offset,
                           struct walk *walk)
{
    assert(offset >= segment->base_offset);
    char path[FILE_PATH_MAX];
    struct log_offset_entry entry = {0};
    struct file *file;
    struct log_scan scan;
    *walk = (struct walk){.offset = segment->base_offset, .max_timestamp = -1};
    log_content_path(log, segment->base_offset, LOG_FILE_INDEX, path);
    enum status status = log_index_find_offset(log->shard, &segment->offsets, path,
                                               offset - segment->base_offset, &entry);
    bool is_at_entry = status == STATUS_OK;
    status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    status = status == STATUS_OK ? log_segment_file(log, segment, &file) : status;
    if (status != STATUS_OK || (is_at_entry && (uint64_t)entry.position >= segment->size_bytes)) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    log_scan_start(&scan, file, (uint64_t)entry.position, segment->size_bytes);
    struct batch_header *header = &walk->last;
    while (walk->offset <= offset && (status = log_scan_header(&scan, header)) == STATUS_OK) {
        bool fits = is_at_entry ? batch_last_offset(header) == segment->base_offset + entry.offset
                    : log_may_have_gaps(log) ? header->base_offset >= walk->offset
                                             : header->base_offset == walk->offset;
        if (!fits || batch_last_offset(header) == INT64_MAX) {
            status = STATUS_CORRUPT;
            break;
        }
        if (header->max_timestamp > walk->max_timestamp && header->record_count > 0) {
            walk->max_timestamp = header->max_timestamp;
            walk->max_timestamp_offset = batch_last_offset(header);
        }
        walk->offset = batch_last_offset(header) + 1;
        is_at_entry = false;
        log_scan_skip(&scan, header);
    }
    log_scan_free(&scan);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status open_check_max_timestamp(struct partition_log *log, struct log_segment *segment,
                                     bool *is_true)
{
    struct walk walk;
    *is_true = log_index_count(&segment->times) == 0;
    if (*is_true || segment->max_timestamp_offset < segment->base_offset) {
        return STATUS_OK;
    }
    enum status status = walk_to(log, segment, segment->max_timestamp_offset, &walk);
    *is_true = status == STATUS_OK && walk.offset == segment->max_timestamp_offset + 1 &&
               walk.last.max_timestamp == segment->max_timestamp;
    return unless_invalid(status);
}

enum status open_check_end(struct partition_log *log, struct log_segment *segment,
                           int64_t *end_offset, bool *is_consistent)
{
    assert(segment != log_active(log->content));
    struct walk walk;
    int64_t next_base = next_base_offset(log->content, segment);
    enum status status = walk_to(log, segment, INT64_MAX, &walk);
    *end_offset = walk.offset;
    *is_consistent = status == STATUS_OK && walk.max_timestamp <= segment->max_timestamp &&
                     (log_may_have_gaps(log) ? walk.offset <= next_base : walk.offset == next_base);
    if (*is_consistent && (walk.max_timestamp != segment->max_timestamp ||
                           walk.max_timestamp_offset != segment->max_timestamp_offset)) {
        return open_check_max_timestamp(log, segment, is_consistent);
    }
    return unless_invalid(status);
}

/* Reads all headers, and says whether a batch starts at the position. STATUS_NOT_FOUND if all are
 * valid. */
static enum status walk_all(struct partition_log *log, struct log_segment *segment,
                            uint64_t position, bool *has_batch, struct walk *walk)
{
    struct file *file;
    struct log_scan scan;
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    log_scan_start(&scan, file, 0, segment->size_bytes);
    while ((status = log_scan_header(&scan, &walk->last)) == STATUS_OK) {
        walk->offset = batch_last_offset(&walk->last) + 1;
        if (walk->last.record_count > 0 && walk->last.max_timestamp > walk->max_timestamp) {
            walk->max_timestamp = walk->last.max_timestamp;
        }
        *has_batch = *has_batch || scan.position == position;
        log_scan_skip(&scan, &walk->last);
    }
    log_scan_free(&scan);
    return status;
}

/* Another version lacks the batch of the last pair, or it ends at a gap without a pair and has
 * another max timestamp. No flipped bit in an index does either. Invalid bytes and moved batches
 * are left to become corrupt ranges. */
enum status open_check_version(const struct log_recover *recover, struct log_segment *segment)
{
    struct partition_log *log = recover->log;
    int64_t next_base = next_base_offset(log->content, segment);
    if (!log->content->has_gaps || next_base > recover->recovery_point) {
        return STATUS_OK;
    }
    char path[FILE_PATH_MAX];
    struct gap_reader pairs = {.path = path, .segment = segment->base_offset};
    segment_pairs_path(log, segment, path);
    const struct log_offset_entry pair = gap_reader_last_pair(&pairs);
    bool has_pair = pair.offset == 0;
    struct walk walk = {.offset = segment->base_offset, .max_timestamp = -1};
    enum status status = gap_reader_close(&pairs);
    status = status == STATUS_OK ? walk_all(log, segment, pair.position, &has_pair, &walk) : status;
    bool lacks_pair = walk.offset < next_base &&
                      walk.offset != segment->base_offset + pair.offset + 1 &&
                      (pair.offset > 0 || segment->max_timestamp_offset >= walk.offset);
    bool has_other_end = lacks_pair && segment->finished && segment->max_timestamp >= 0 &&
                         segment->max_timestamp != walk.max_timestamp;
    uint64_t moved = UINT64_MAX;
    if (status != STATUS_NOT_FOUND || (has_pair && !has_other_end) ||
        (status = find_moved(log, segment, 0, &moved)) != STATUS_OK || moved != UINT64_MAX) {
        return unless_invalid(status);
    }
    log_error("log",
              "%s describes another version of its segment, so one is an older file. To use "
              "the segment as it is, remove its .index and .timeindex, and restart.",
              path);
    return STATUS_CORRUPT;
}

enum status open_check_drop_indexes(struct partition_log *log, struct log_segment *segment)
{
    assert(segment->offsets.flying.length == 0 && segment->times.flying.length == 0);
    char path[FILE_PATH_MAX];
    uint64_t moved;
    enum status status = find_moved(log, segment, 0, &moved);
    if (status != STATUS_OK || moved != UINT64_MAX) {
        return status;
    }
    for (int kind = LOG_FILE_INDEX; kind <= LOG_FILE_TIME_INDEX && status == STATUS_OK; kind++) {
        struct log_index *index = log_segment_index(segment, kind);
        log_index_free(log->shard, index);
        index->written_bytes = 0;
        log_content_path(log, segment->base_offset, kind, path);
        struct file *file = NULL;
        status = file_open(path, FILE_WRITE | FILE_CREATE | FILE_EMPTY, &file);
        file_unref(file);
    }
    segment->max_timestamp = -1;
    segment->last_time_entry = -1;
    segment->last_index_offset = -1;
    log->shard->stats.index_rebuilds++;
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
    log_warn("log", "The indexes of %s are missing or do not match it; rebuilding them.", path);
    return status;
}
