/* Reading batches: from memory when the tail holds them, else as one range of a segment's file.
 *
 * A range starts at the batch that holds the offset and ends at a batch: at the end of what the
 * file has, or where the offset index has an entry, or, for short reads, after looking at headers.
 * So a long read costs one small read of the file here, for the header in front, and one for that
 * at the end, which is where the same reader goes on next time. The data itself is only read
 * to verify it, once, on a reader thread (storage/verify/segment_check.h).
 */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "storage/log_content.h"
#include "storage/verify/segment_check.h"

/* Max bytes copied per read while descriptors are short: for a response's first partition, and for
 * each other one. A larger first batch is copied whole. */
enum { MAX_FIRST_COPY_BYTES = 1024 * 1024, MAX_COPY_BYTES = 64 * 1024 };

/* A lookup tries so many index entries before it starts at the segment's first batch. */
enum { MAX_WRONG_ENTRIES = 4 };

enum status log_segment_file(struct partition_log *log, struct log_segment *segment,
    struct file **file)
{
    char path[FILE_PATH_MAX];
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
    return log_handle_open(log->shard, &segment->log, path, FILE_WRITE, file);
}

void log_segment_scan(const struct partition_log *log, const struct log_segment *segment,
    struct file *file, uint64_t position, struct log_scan *scan)
{
    log_scan_start(scan, file, position, segment->written_bytes);
    scan->prefetch = log->shard->prefetch;
}

static void index_path(struct partition_log *log, const struct log_segment *segment,
    char path[FILE_PATH_MAX])
{
    log_content_path(log, segment->base_offset, LOG_FILE_INDEX, path);
}

/* A header that comes from the disk brings other pages with it. The probe is needed because a fast
 * device may complete a non-blocking read of a missing page. */
static void probe_cache(struct log_segment *segment, struct file *file, uint64_t position)
{
    if (!file_is_cached(file, position, 1)) {
        segment_forget_verified(segment);
    }
}

static enum status header_at(struct partition_log *log, struct log_segment *segment,
    uint64_t position, struct batch_header *header)
{
    struct file *file;
    struct log_scan scan;
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    log_segment_scan(log, segment, file, position, &scan);
    status = log_scan_header(&scan, header);
    log_scan_free(&scan);
    return status;
}

/* Whether a read of a header has said nothing about the bytes. */
static bool is_undecided(enum status status)
{
    return status == STATUS_BUSY || status == STATUS_IO || status == STATUS_NO_FILES;
}

/* The batch that an index entry points to. STATUS_CORRUPT: it is not the one that the entry was
 * made for. STATUS_NOT_FOUND: it is not written yet. */
static enum status follow_entry(struct partition_log *log, struct log_segment *segment,
    struct log_offset_entry entry, struct batch_place *place)
{
    struct batch_header header;
    uint64_t position = (uint64_t)entry.position;
    if (position >= segment->written_bytes && position < segment->size_bytes) {
        return STATUS_NOT_FOUND;
    }
    enum status status = position < segment->written_bytes
        ? header_at(log, segment, position, &header) : STATUS_CORRUPT;
    if (status == STATUS_OK && batch_last_offset(&header) == segment->base_offset + entry.offset) {
        *place = (struct batch_place){position, header.base_offset};
        return STATUS_OK;
    }
    if (is_undecided(status)) {
        return status;
    }
    segment_rebuild_indexes(log, segment);
    return STATUS_CORRUPT;
}

/* Where to start looking for the offset: the batch of the last true index entry not above it. */
static enum status index_position(struct partition_log *log, struct log_segment *segment,
    int64_t offset, struct batch_place *place)
{
    char path[FILE_PATH_MAX];
    struct log_offset_entry entry;
    struct file *file;
    int64_t relative = offset - segment->base_offset;
    index_path(log, segment, path);
    *place = (struct batch_place){0, segment->base_offset};
    for (int i = 0; i < MAX_WRONG_ENTRIES && relative >= 0; i++) {
        enum status status =
            log_index_find_offset(log->shard, &segment->offsets, path, relative, &entry);
        if (status == STATUS_CORRUPT) {
            segment_rebuild_indexes(log, segment); /* the file has shrunk */
        }
        status = status == STATUS_OK ? log_segment_file(log, segment, &file) : status;
        if (status != STATUS_OK) {
            return is_undecided(status) ? status : STATUS_OK;
        }
        if ((uint64_t)entry.position < segment->written_bytes) {
            probe_cache(segment, file, (uint64_t)entry.position);
        }
        status = follow_entry(log, segment, entry, place);
        if (status == STATUS_OK || is_undecided(status)) {
            return status;
        }
        relative = (int64_t)entry.offset - 1;
    }
    return STATUS_OK;
}

/* Headers from `from` on until one that ends at or above the offset. STATUS_CORRUPT: the bytes at
 * `*position` are no batch, or its offsets do not continue the previous one. */
static enum status scan_to(struct partition_log *log, struct log_segment *segment,
    struct batch_place from, int64_t offset, uint64_t *position, struct batch_header *header)
{
    struct file *file;
    struct log_scan scan;
    bool has_gaps = log_may_have_gaps(log);
    int64_t expected = from.offset;
    int64_t bound = segment_written_bound(log->content, segment);
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    probe_cache(segment, file, from.position);
    log_segment_scan(log, segment, file, from.position, &scan);
    while ((status = log_scan_header(&scan, header)) == STATUS_OK) {
        if (header->base_offset < expected || (header->base_offset > expected && !has_gaps)
            || batch_last_offset(header) >= bound) {
            status = STATUS_CORRUPT;
        }
        if (status != STATUS_OK || batch_last_offset(header) >= offset) {
            break;
        }
        expected = batch_last_offset(header) + 1;
        log_scan_skip(&scan, header);
    }
    *position = scan.position;
    log_scan_free(&scan);
    if (status == STATUS_BUSY) {
        segment_forget_verified(segment);
    }
    bool is_end = status == STATUS_NOT_FOUND && (has_gaps || expected == bound);
    return status == STATUS_OK || is_end || is_undecided(status) ? status : STATUS_CORRUPT;
}

/* Moves `from` past the corrupt ranges below the offset. False if the offset is in one. */
static bool skip_corruption(const struct log_segment *segment, int64_t offset,
    struct batch_place *from)
{
    for (size_t i = 0; segment->check != NULL && i < segment->check->corrupt_count; i++) {
        const struct log_corruption *range = &segment->check->corrupt[i];
        uint64_t end = range->position + range->length_bytes;
        if (range->offset <= offset && offset < range->next_offset) {
            return false;
        }
        if (range->next_offset <= offset && end > from->position) {
            *from = (struct batch_place){end, range->next_offset};
        }
    }
    return true;
}

/* The headers that were skipped decide the result, so their batches are verified. If that finds a
 * new corrupt range, the lookup is repeated around it. */
enum status log_segment_locate(struct partition_log *log, struct log_segment *segment,
    int64_t offset, uint64_t *position, struct batch_header *header)
{
    struct batch_place from;
    if (segment->written_bytes == 0) {
        return STATUS_NOT_FOUND;
    }
    enum status status = index_position(log, segment, offset, &from);
    while (status == STATUS_OK) {
        uint64_t corruptions = log->shard->stats.corruptions;
        if (!skip_corruption(segment, offset, &from)) {
            return STATUS_CORRUPT;
        }
        if (from.position == segment->written_bytes) {
            return STATUS_NOT_FOUND;
        }
        enum status found = scan_to(log, segment, from, offset, position, header);
        if (is_undecided(found) || (found == STATUS_OK && *position == from.position)) {
            return found;
        }
        uint64_t end = *position;
        if (found == STATUS_CORRUPT) {
            segment_forget_verified(segment);
            end = end < segment->written_bytes ? end + 1 : end;
        }
        status = segment_require(log, segment, from, &end);
        if (log->shard->stats.corruptions == corruptions) {
            return status == STATUS_OK ? found : status;
        }
        status = STATUS_OK;
    }
    return status;
}

/* The cursor that waits at this offset; null when there is none. */
static struct log_cursor *find_cursor(struct log_content *content, int64_t offset)
{
    for (size_t i = 0; i < LOG_CURSORS; i++) {
        if (content->cursors[i].offset == offset) {
            return &content->cursors[i];
        }
    }
    return NULL;
}

/* Results ----------------------------------------------------------------------------------- */

static void start_result(struct log_read *read)
{
    read->parts = read->few;
    read->part_count = 0;
    read->total_bytes = 0;
    read->base_offset = -1;
    read->next_offset = -1;
    read->available_bytes = 0;
    read->is_in_old_segment = false;
}

static void note_start(struct log_read *read, const struct log_content *content,
    const struct log_segment *segment, uint64_t position, uint64_t stop)
{
    assert(position <= stop && stop <= segment->size_bytes);
    read->start = (struct log_position){segment->base_offset, position};
    read->available_bytes = stop - position;
    read->is_in_old_segment = segment != log_active(content);
}

void log_read_release(struct log_read *read)
{
    for (size_t i = 0; i < read->part_count; i++) {
        block_unref(read->parts[i].slice.block);
        file_unref(read->parts[i].file);
    }
    if (read->parts != read->few) {
        memory_free(read->parts);
    }
    start_result(read);
}

/* Room for one more part; false at the bound. */
static bool add_part(struct log_read *read, struct log_part part)
{
    size_t count = read->part_count;
    if (count == LOG_READ_PARTS_MAX) {
        return false;
    }
    if (count == LOG_READ_PARTS_INLINE) {
        struct log_part *more = memory_new(LOG_READ_PARTS_MAX * sizeof *more);
        for (size_t i = 0; i < count; i++) {
            more[i] = read->few[i];
        }
        read->parts = more;
    }
    read->parts[read->part_count++] = part;
    return true;
}

/* Adds a slice, joined to the part before where it follows in memory. */
static bool add_slice(struct log_read *read, struct slice slice)
{
    struct log_part *last = read->part_count == 0 ? NULL : &read->parts[read->part_count - 1];
    if (last != NULL && last->slice.block == slice.block
        && last->slice.data + last->slice.length == slice.data) {
        last->slice.length += slice.length;
        last->length_bytes += slice.length;
    } else if (add_part(read, (struct log_part){.slice = slice, .length_bytes = slice.length})) {
        block_ref(slice.block);
    } else {
        return false;
    }
    read->total_bytes += slice.length;
    return true;
}

/* Where the segment's batches that start below `below` end, by the tail; the tail must hold the
 * batch at that offset, if there is one. */
static uint64_t stop_in_tail(const struct log_tail *tail, const struct log_segment *segment,
    int64_t below)
{
    size_t number = below > log_tail_at(tail, tail->count - 1)->last_offset
        ? tail->count : log_tail_find(tail, below);
    const struct tail_batch *batch = number == tail->count ? NULL : log_tail_at(tail, number);
    if (batch == NULL || batch->segment != segment->base_offset) {
        return segment->size_bytes;
    }
    return batch->position + (batch->base_offset < below ? batch->slice.length : 0);
}

static void read_tail(struct log_content *content, size_t number, int64_t below, size_t max_bytes,
    bool whole_first, struct log_read *read)
{
    const struct log_tail *tail = &content->tail;
    assert(number < tail->count);
    const struct tail_batch *first = log_tail_at(tail, number);
    const struct log_segment *segment = content->segments[log_segment_at(content, first->segment)];
    if (first->base_offset >= below) {
        return;
    }
    read->base_offset = first->base_offset;
    note_start(read, content, segment, first->position, stop_in_tail(tail, segment, below));
    for (size_t i = number; i < tail->count && log_tail_at(tail, i)->base_offset < below; i++) {
        struct slice slice = log_tail_at(tail, i)->slice;
        bool fits = slice.length <= max_bytes && read->total_bytes <= max_bytes - slice.length;
        bool forced = whole_first && i == number;
        if ((!fits && !forced) || !add_slice(read, slice)) {
            return;
        }
        read->next_offset = log_tail_at(tail, i)->last_offset + 1;
    }
}

/* Files ------------------------------------------------------------------------------------- */

/* Where the segment's batches that start below `below` end. */
static enum status find_stop(struct partition_log *log, struct log_segment *segment, int64_t below,
    uint64_t *stop)
{
    const struct log_tail *tail = &log->content->tail;
    struct batch_header header;
    *stop = segment->size_bytes;
    if (tail->count > 0 && below >= log_tail_at(tail, 0)->base_offset) {
        *stop = stop_in_tail(tail, segment, below);
        return STATUS_OK;
    }
    enum status status = below < segment_written_bound(log->content, segment)
        ? log_segment_locate(log, segment, below, stop, &header) : STATUS_NOT_FOUND;
    if (status == STATUS_CORRUPT) { /* the read ends before that range anyway */
        struct log_corruption range;
        bool is_known = log_find_corruption(log, below, &range);
        *stop = is_known ? range.position : 0;
        return is_known && range.segment == segment->base_offset ? STATUS_OK : status;
    }
    if (status == STATUS_NOT_FOUND) {
        *stop = segment->written_bytes;
    } else if (status == STATUS_OK && header.base_offset < below) {
        *stop += batch_size_bytes(&header);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* The end of a range that starts with the batch at `position`: as far as the limit allows. */
static enum status range_end(struct partition_log *log, struct log_segment *segment,
    uint64_t position, const struct batch_header *first, size_t max_bytes, uint64_t stop,
    uint64_t *end)
{
    char path[FILE_PATH_MAX];
    struct log_offset_entry entry;
    stop = stop < segment->written_bytes ? stop : segment->written_bytes;
    if (stop - position <= max_bytes) {
        *end = stop;
        return STATUS_OK;
    }
    uint64_t limit = position + max_bytes;
    index_path(log, segment, path);
    enum status status = log_index_find_position(log->shard, &segment->offsets, path, limit,
        &entry);
    struct batch_place place;
    if (status == STATUS_OK && entry.position > 0 && (uint64_t)entry.position > position
        && follow_entry(log, segment, entry, &place) == STATUS_OK) {
        *end = place.position;
        return STATUS_OK;
    }
    if (is_undecided(status)) {
        return status;
    }
    struct file *file;
    struct log_scan scan;
    struct batch_header header = *first;
    status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    log_segment_scan(log, segment, file, position, &scan);
    while (status == STATUS_OK && scan.position + batch_size_bytes(&header) <= limit) {
        log_scan_skip(&scan, &header);
        status = log_scan_header(&scan, &header);
    }
    *end = scan.position;
    log_scan_free(&scan);
    return status == STATUS_IO || status == STATUS_BUSY ? status : STATUS_OK;
}

/* Remembers where a reader that got everything below `end` goes on. Returns an offset at or
 * above the end of what it got. */
static int64_t put_cursor(struct partition_log *log, struct log_segment *segment, uint64_t end)
{
    struct log_content *content = log->content;
    struct batch_header header;
    const struct log_corruption *range = segment_corruption_from(segment, end);
    if (range != NULL && range->position <= end) {
        return range->offset;
    }
    if (end >= segment->written_bytes || header_at(log, segment, end, &header) != STATUS_OK) {
        return segment_written_bound(content, segment);
    }
    struct log_cursor *cursor = find_cursor(content, header.base_offset);
    if (cursor == NULL) {
        cursor = &content->cursors[content->next_cursor++ % LOG_CURSORS];
    }
    *cursor = (struct log_cursor){header.base_offset, segment->base_offset, end};
    return header.base_offset;
}

/* Requires the longest range that the read can return, and the batch after it, to be verified. */
static enum status require_range(struct partition_log *log, struct log_segment *segment,
    struct batch_place from, uint64_t max_bytes)
{
    uint64_t length = segment->written_bytes - from.position;
    if (length > LOG_SCAN_WINDOW_BYTES && length - LOG_SCAN_WINDOW_BYTES > max_bytes) {
        length = max_bytes + LOG_SCAN_WINDOW_BYTES;
    }
    uint64_t end = from.position + length;
    return segment_require(log, segment, from, &end);
}

/* A file range keeps its file open until it is sent; a copy does not. */
static enum status add_range(struct partition_log *log, struct log_segment *segment,
    struct log_part part, bool copies, struct log_read *read)
{
    struct file *file;
    enum status status = log_segment_file(log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    if (copies) {
        size_t got = 0;
        part.slice = slice_of(block_new(part.length_bytes), 0, part.length_bytes);
        status = file_read(file, part.position, part.slice.block->bytes, part.length_bytes, &got);
        status = status == STATUS_OK && got != part.length_bytes ? STATUS_CORRUPT : status;
    } else {
        part.file = file_ref(file);
    }
    read->total_bytes = part.length_bytes;
    add_part(read, part);
    return status;
}

/* The first batch of a read from a file. */
struct first_batch {
    struct log_segment *segment;
    uint64_t position;
    struct batch_header header;
    uint64_t required_bytes; /* require_range has passed for so many; 0: it was not called */
};

static size_t limit_of(const struct partition_log *log, size_t max_bytes, bool whole_first)
{
    size_t copy_bytes = whole_first ? MAX_FIRST_COPY_BYTES : MAX_COPY_BYTES;
    bool copies = log_writer_is_short_of_files(log->shard->writer);
    return copies && copy_bytes < max_bytes ? copy_bytes : max_bytes;
}

static enum status read_range(struct partition_log *log, const struct first_batch *first,
    int64_t below, size_t max_bytes, bool whole_first, struct log_read *read)
{
    struct log_segment *segment = first->segment;
    uint64_t position = first->position;
    size_t first_bytes = batch_size_bytes(&first->header);
    uint64_t end = position + first_bytes;
    uint64_t stop;
    bool is_empty = first_bytes > max_bytes && !whole_first;
    max_bytes = limit_of(log, max_bytes, whole_first);
    size_t wanted_bytes = first_bytes > max_bytes ? first_bytes : max_bytes;
    enum status status = is_empty || wanted_bytes <= first->required_bytes ? STATUS_OK
        : require_range(log, segment, (struct batch_place){position, first->header.base_offset},
              wanted_bytes);
    status = status == STATUS_OK ? find_stop(log, segment, below, &stop) : status;
    if (status != STATUS_OK || stop < end) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    read->base_offset = first->header.base_offset;
    note_start(read, log->content, segment, position, stop);
    if (is_empty) {
        return STATUS_OK;
    }
    const struct log_corruption *range = segment_corruption_from(segment, position);
    if (range != NULL && range->position < stop) {
        stop = range->position;
        read->is_in_old_segment = true; /* waiting for more would not help */
    }
    if (stop < end) {
        return STATUS_CORRUPT;
    }
    if (first_bytes < max_bytes) {
        status = range_end(log, segment, position, &first->header, max_bytes, stop, &end);
    }
    if (status != STATUS_OK || end <= position) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    assert(end <= segment->written_bytes);
    read->next_offset = put_cursor(log, segment, end);
    struct log_part part = {.position = position, .length_bytes = (size_t)(end - position)};
    return add_range(log, segment, part, log_writer_is_short_of_files(log->shard->writer), read);
}

/* Finds the batch in the files: where a cursor waits, or through the index. */
static enum status locate(struct partition_log *log, int64_t offset, size_t max_bytes,
    struct first_batch *first)
{
    struct log_content *content = log->content;
    size_t at = log_segment_at(content, offset);
    struct log_cursor *cursor = find_cursor(content, offset);
    enum status status = STATUS_NOT_FOUND;
    if (cursor != NULL && content->segments[at]->base_offset == cursor->segment) {
        struct log_segment *segment = content->segments[at];
        *first = (struct first_batch){.segment = segment, .position = cursor->position};
        status = require_range(log, segment, (struct batch_place){cursor->position, offset},
            max_bytes);
        status = status == STATUS_OK ? header_at(log, segment, cursor->position, &first->header)
                                     : status;
        if (is_undecided(status) || (status == STATUS_OK && first->header.base_offset == offset)) {
            first->required_bytes = max_bytes;
            return status;
        }
        status = STATUS_NOT_FOUND;
    }
    for (; status == STATUS_NOT_FOUND && at < content->segment_count; at++) {
        first->segment = content->segments[at];
        int64_t base_offset = first->segment->base_offset;
        status = log_segment_locate(log, first->segment,
            offset > base_offset ? offset : base_offset, &first->position, &first->header);
    }
    return status;
}

enum status partition_log_read(struct partition_log *log, int64_t offset, size_t max_bytes,
    bool whole_first, struct log_read *read)
{
    return partition_log_read_below(log, offset, INT64_MAX, max_bytes, whole_first, read);
}

enum status partition_log_read_below(struct partition_log *log, int64_t offset, int64_t below,
    size_t max_bytes, bool whole_first, struct log_read *read)
{
    struct log_content *content = log->content;
    start_result(read);
    read->next_offset = offset;
    if (offset < log->start_offset || offset > log->next_offset) {
        return STATUS_OUT_OF_RANGE;
    }
    if (content != NULL) {
        content->last_read_ms = log->shard->now_ms;
    }
    if (offset == log->next_offset || offset >= below || content == NULL
        || content->segment_count == 0) {
        return STATUS_OK;
    }
    const struct log_tail *tail = &content->tail;
    if (tail->count > 0 && offset >= log_tail_at(tail, 0)->base_offset) {
        size_t number = log_tail_find(tail, offset);
        if (number < tail->count) {
            read_tail(content, number, below, max_bytes, whole_first, read);
        }
        return STATUS_OK;
    }
    struct first_batch first = {0};
    enum status status = locate(log, offset, limit_of(log, max_bytes, whole_first), &first);
    if (status == STATUS_NOT_FOUND && tail->count > 0) {
        read_tail(content, 0, below, max_bytes, whole_first, read); /* after a compaction gap */
        return STATUS_OK;
    }
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status == STATUS_OK && first.header.base_offset > offset && !log_may_have_gaps(log)) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK && first.header.base_offset < below) {
        status = read_range(log, &first, below, max_bytes, whole_first, read);
    }
    if (status != STATUS_OK) {
        log_read_release(read);
    }
    return status;
}

uint64_t partition_log_bytes_from(struct partition_log *log, int64_t offset)
{
    struct log_content *content = log->content;
    if (content == NULL || offset >= log->next_offset || content->segment_count == 0) {
        return 0;
    }
    size_t at = log_segment_at(content, offset);
    struct batch_place place;
    if (index_position(log, content->segments[at], offset, &place) != STATUS_OK) {
        place.position = 0;
    }
    uint64_t bytes = content->segments[at]->size_bytes - place.position;
    for (at++; at < content->segment_count; at++) {
        bytes += content->segments[at]->size_bytes;
    }
    return bytes;
}
