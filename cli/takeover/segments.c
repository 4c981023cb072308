/* Kafka's cleaner writes NAME.cleaned, renames that to NAME.swap, deletes the old segments, and
 * drops the suffix. A swap is complete unless a .cleaned file remains at or below its offset. */
#include "cli/takeover/segments.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/legacy/stored_messages.h"
#include "protocol/record_cursor.h"
#include "storage/log_index.h"
#include "storage/log_scan.h"

enum { OFFSET_DIGITS = 20, READ_BYTES = 256 * 1024 };
enum { SEARCH_BYTES = 16 * 1024 * 1024, MERGE_BYTES = 16 * 1024 };

bool segment_parse_name(const char *name, const char *suffix, int64_t *offset)
{
    if (strspn(name, "0123456789") != OFFSET_DIGITS ||
        (suffix != NULL && strcmp(name + OFFSET_DIGITS, suffix) != 0)) {
        return false;
    }
    *offset = strtoll(name, NULL, 10);
    return *offset <= INT64_MAX / 2;
}

struct path segment_path(const char *directory, int64_t offset, const char *suffix)
{
    char name[64];
    assert(offset >= 0 && suffix[0] == '.');
    snprintf(name, sizeof name, "%020" PRId64 "%s", offset, suffix);
    return files_join(directory, name);
}

/* The checksum tells a message of magic 0 or 1 from a torn tail, whose magic is often 0 too. */
static enum status find_old_message(struct file *file, uint64_t position, bool *is_old)
{
    uint8_t bytes[LOG_SCAN_WINDOW_BYTES];
    size_t got = 0;
    enum status status = file_read(file, position, bytes, MESSAGE_ATTRIBUTES_AT, &got);
    if (status != STATUS_OK || !is_message_set((struct view){bytes, got})) {
        return status;
    }
    uint32_t expected = load_be32(bytes + MESSAGE_CRC_AT);
    uint64_t end = position + MESSAGE_CRC_AT + load_be32(bytes + MESSAGE_SIZE_AT);
    uint32_t crc = 0;
    for (uint64_t at = position + MESSAGE_MAGIC_AT; at < end; at += got) {
        size_t wanted = end - at < sizeof bytes ? end - at : sizeof bytes;
        status = file_read(file, at, bytes, wanted, &got);
        if (status != STATUS_OK || got < wanted) {
            return status;
        }
        crc = message_crc(crc, (struct view){bytes, got});
    }
    *is_old = end > position + MESSAGE_TIMESTAMP_AT && crc == expected;
    return STATUS_OK;
}

struct batch_reader {
    struct log_scan scan;
    uint64_t next_position; /* after the batch that was read */
    struct buffer messages;
    struct buffer converted;
};

static enum status read_messages(struct batch_reader *reader, size_t max_bytes)
{
    const struct log_scan *scan = &reader->scan;
    uint64_t left = scan->end - scan->position;
    size_t length = left < max_bytes ? left : max_bytes;
    reader->messages.length = 0;
    uint8_t *bytes = buffer_extend(&reader->messages, length);
    enum status status =
        file_read(scan->file, scan->position, bytes, length, &reader->messages.length);
    return status == STATUS_OK && !is_message_set(buffer_view(&reader->messages)) ? STATUS_INVALID
                                                                                  : status;
}

static enum status convert_messages(struct batch_reader *reader, struct batch_header *header,
                                    struct view *batch)
{
    enum status status = read_messages(reader, MERGE_BYTES);
    size_t first = status == STATUS_OK ? stored_message_bytes(buffer_view(&reader->messages)) : 0;
    if (first > MERGE_BYTES) {
        status = first <= STORED_MESSAGE_MAX_BYTES ? read_messages(reader, first) : STATUS_LIMIT;
    }
    if (status != STATUS_OK) {
        return status;
    }
    struct view rest = buffer_view(&reader->messages);
    reader->converted.length = 0;
    status = stored_messages_convert(&rest, MERGE_BYTES, &reader->converted, header);
    reader->next_position = reader->scan.position + reader->messages.length - rest.length;
    *batch = buffer_view(&reader->converted);
    return status;
}

static enum status read_batch(const struct kafka_segment *segment, struct batch_reader *reader,
                              struct segment_walk *walk, struct batch_header *header,
                              struct view *batch)
{
    struct log_scan *scan = &reader->scan;
    assert(segment->end_offset >= segment->base_offset);
    *batch = VIEW_NULL;
    enum status status = log_scan_header(scan, header);
    if (status == STATUS_UNSUPPORTED || status == STATUS_TRUNCATED) {
        status = convert_messages(reader, header, batch);
        walk->has_converted |= status == STATUS_OK;
    } else if (status == STATUS_OK) {
        reader->next_position = scan->position + batch_size_bytes(header);
        if (walk->checks_crc || batch_has(header, BATCH_CONTROL)) {
            status = log_scan_batch(scan, header, batch);
            status = status == STATUS_OK ? batch_validate(*batch, header) : status;
        }
    }
    if (status == STATUS_OK &&
        (header->base_offset < segment->end_offset || header->last_offset_delta == INT32_MAX ||
         header->base_offset - segment->base_offset > INT32_MAX - header->last_offset_delta)) {
        return STATUS_INVALID;
    }
    return status;
}

bool segment_walk(struct kafka_segment *segment, struct segment_walk *walk)
{
    struct file *file;
    struct batch_reader reader = {0};
    struct batch_header header;
    struct view batch;
    enum status status;
    assert(walk->position <= segment->size_bytes);
    if (!files_check(file_open(segment->path, FILE_READ, &file), "read", segment->path)) {
        return false;
    }
    log_scan_start(&reader.scan, file, walk->position, segment->size_bytes);
    if (walk->checks_crc) {
        log_scan_reserve(&reader.scan, READ_BYTES);
    }
    segment->end_offset = segment->base_offset;
    while ((status = read_batch(segment, &reader, walk, &header, &batch)) == STATUS_OK) {
        segment->end_offset = batch_last_offset(&header) + 1;
        if (walk->each != NULL && !walk->each(walk, &header, batch)) {
            break;
        }
        walk->position = reader.scan.position = reader.next_position;
    }
    bool is_old = false;
    if (status != STATUS_OK && status != STATUS_NOT_FOUND && status != STATUS_IO) {
        status = find_old_message(file, walk->position, &is_old);
    }
    log_scan_free(&reader.scan);
    buffer_free(&reader.messages);
    buffer_free(&reader.converted);
    file_unref(file);
    if (is_old) {
        return TAKEOVER_FAIL("%s has a message of magic 0 or 1 at position %" PRIu64
                             " that cannot be converted.",
                             segment->path, walk->position);
    }
    return status != STATUS_IO || files_check(status, "read", segment->path);
}

struct segment_writer {
    struct file *file;
    uint64_t position;
    struct buffer pending;
    enum status status;
};

static void flush(struct segment_writer *writer)
{
    const struct iovec part = {writer->pending.data, writer->pending.length};
    if (writer->status == STATUS_OK && part.iov_len > 0) {
        writer->status = file_write(writer->file, writer->position, &part, 1);
    }
    writer->position += part.iov_len;
    writer->pending.length = 0;
}

static bool write_batch(struct segment_walk *walk, const struct batch_header *header,
                        struct view batch)
{
    struct segment_writer *writer = walk->context;
    assert(batch.length == batch_size_bytes(header));
    buffer_append(&writer->pending, batch.data, batch.length);
    if (writer->pending.length >= READ_BYTES) {
        flush(writer);
    }
    return writer->status == STATUS_OK;
}

bool segment_convert(struct kafka_segment segment, const char *to, int64_t *copied_bytes)
{
    struct segment_writer writer = {.status = STATUS_OK};
    struct segment_walk walk = {0, true, write_batch, &writer};
    struct stat info;
    if (!files_stat(segment.path, true, &info) || !files_check_new(to) ||
        !files_check(file_open(to, FILE_WRITE | FILE_CREATE, &writer.file), "create", to)) {
        return false;
    }
    bool is_read = segment_walk(&segment, &walk);
    flush(&writer);
    /* Magic 0 has no timestamps, so retention goes by this time. */
    (void)futimens(file_descriptor(writer.file), (struct timespec[]){info.st_atim, info.st_mtim});
    file_unref(writer.file);
    buffer_free(&writer.pending);
    *copied_bytes += (int64_t)writer.position;
    return is_read && files_check(writer.status, "write", to) &&
           (walk.position == segment.size_bytes ||
            TAKEOVER_FAIL("%s is corrupt at position %" PRIu64 ".", segment.path, walk.position));
}

static int64_t first_cleaned_offset(struct strings names)
{
    EACH(name, names) {
        int64_t offset;
        if (segment_parse_name(*name, NULL, &offset) && strstr(*name, ".cleaned") != NULL) {
            return offset;
        }
    }
    return INT64_MAX;
}

bool segments_list(struct arena *arena, const char *path, struct kafka_log *log)
{
    *log = (struct kafka_log){.path = path};
    if (!files_list(path, arena, &log->names)) {
        return false;
    }
    log->swaps_below = first_cleaned_offset(log->names);
    int64_t swapped_end = 0;
    EACH(name, log->names) {
        int64_t base = 0;
        struct stat info;
        bool is_swap = segment_parse_name(*name, ".log.swap", &base) && base < log->swaps_below;
        if (!is_swap && (!segment_parse_name(*name, ".log", &base) || base < swapped_end)) {
            continue;
        }
        const char *file = text_format(arena, "%s/%s", path, *name);
        if (!files_stat(file, true, &info) || !S_ISREG(info.st_mode) || info.st_size > INT32_MAX) {
            return TAKEOVER_FAIL("%s is not a readable segment of at most 2 GiB.", file);
        }
        int32_t last = log->segments.count - 1;
        bool replaces = last >= 0 && log->segments.items[last].base_offset == base;
        assert(is_swap || !replaces);
        struct kafka_segment *segment =
            replaces ? &log->segments.items[last] : ARRAY_PUSH(arena, log->segments);
        *segment = (struct kafka_segment){base, base, (uint64_t)info.st_size, file, is_swap};
        if (is_swap && !segment_walk(segment, &(struct segment_walk){0})) {
            return false;
        }
        swapped_end = segment->end_offset;
    }
    return true;
}

bool segment_read_index(const struct kafka_log *log, const struct kafka_segment *segment,
                        const char *suffix, struct buffer *content)
{
    char swap[64];
    assert(!segment->is_swap || segment->base_offset < log->swaps_below);
    snprintf(swap, sizeof swap, "%020" PRId64 "%s.swap", segment->base_offset, suffix);
    bool is_swap = segment->is_swap || (segment->base_offset < log->swaps_below &&
                                        ARRAY_FIND(log->names, swap) != NULL);
    const struct path path = is_swap ? files_join(log->path, swap)
                                     : segment_path(log->path, segment->base_offset, suffix);
    return files_read(path.text, content);
}

/* Ends after the batch that has the offset; `context` points to it. */
static bool is_below(struct segment_walk *walk, const struct batch_header *header,
                     struct view batch)
{
    (void)batch;
    if (batch_last_offset(header) < *(const int64_t *)walk->context) {
        return true;
    }
    walk->position += batch_size_bytes(header);
    return false;
}

bool segment_seek(const struct kafka_log *log, struct kafka_segment segment, int64_t offset,
                  uint64_t *position)
{
    struct buffer index = {0};
    struct log_offset_entry found = {-1, 0};
    bool is_read = segment_read_index(log, &segment, ".index", &index);
    for (size_t at = 0; at + LOG_OFFSET_ENTRY_BYTES <= index.length; at += LOG_OFFSET_ENTRY_BYTES) {
        const struct log_offset_entry entry = log_index_load_offset(index.data + at);
        if (entry.offset <= found.offset || segment.base_offset + entry.offset > offset ||
            (uint64_t)entry.position >= segment.size_bytes) {
            break;
        }
        found = entry;
    }
    buffer_free(&index);
    int64_t last_offset = segment.base_offset + found.offset;
    struct segment_walk walk = {(uint64_t)found.position, false, is_below, &last_offset};
    is_read = is_read && (found.position == 0 || segment_walk(&segment, &walk));
    *position = segment.end_offset == last_offset + 1 ? (uint64_t)found.position : 0;
    return is_read;
}

bool segment_cut(const struct kafka_log *log, struct kafka_segment *segment, int64_t offset)
{
    int64_t last_offset = offset - 1;
    struct segment_walk walk = {.each = is_below, .context = &last_offset};
    bool is_read =
        offset <= segment->base_offset ||
        (segment_seek(log, *segment, last_offset, &walk.position) && segment_walk(segment, &walk));
    segment->size_bytes = walk.position;
    segment->is_cut = true;
    return is_read;
}

struct record_reader {
    record_visitor *visit;
    void *context;
    struct record_cursor cursor;
    bool is_rejected;
    bool is_corrupt;
};

static bool visit_records(struct segment_walk *walk, const struct batch_header *header,
                          struct view batch)
{
    struct record_reader *reader = walk->context;
    struct record record;
    assert(batch.length == batch_size_bytes(header));
    enum status status = STATUS_OK;
    record_cursor_start(&reader->cursor, batch, header);
    while (!reader->is_rejected &&
           (status = record_cursor_next(&reader->cursor, NULL, &record)) == STATUS_OK) {
        reader->is_rejected = !reader->visit(reader->context, header, &record);
    }
    reader->is_corrupt = status != STATUS_OK && status != STATUS_NOT_FOUND;
    return status == STATUS_NOT_FOUND;
}

bool segment_visit_batch(const struct batch_header *header, struct view batch,
                         record_visitor *visit, void *context)
{
    struct record_reader reader = {visit, context};
    bool is_read = visit_records(&(struct segment_walk){.context = &reader}, header, batch);
    record_cursor_free(&reader.cursor);
    return is_read;
}

/* Whether no valid batch follows the invalid one at the position. Its length cannot be trusted, so
 * every byte is tried, for twice the size of KRaft's largest batch. */
static bool is_torn(const struct kafka_segment *segment, uint64_t position)
{
    assert(position < segment->size_bytes);
    struct file *file = NULL;
    uint64_t left = segment->size_bytes - position;
    size_t length = left < SEARCH_BYTES ? left : SEARCH_BYTES;
    uint8_t *bytes = memory_new(length);
    bool is_last = file_open(segment->path, FILE_READ, &file) == STATUS_OK &&
                   file_read(file, position, bytes, length, &length) == STATUS_OK;
    for (size_t at = 0; at < length && is_last; at++) {
        struct view rest = {bytes + at, length - at};
        struct view batch;
        struct batch_header header;
        is_last = batch_next(&rest, &batch, &header) != STATUS_OK ||
                  batch_validate(batch, &header) != STATUS_OK;
    }
    file_unref(file);
    free(bytes);
    return is_last;
}

bool segment_read_records(struct kafka_segment *segment, bool may_be_torn, record_visitor *visit,
                          void *context)
{
    struct record_reader reader = {visit, context};
    struct segment_walk walk = {0, true, visit_records, &reader};
    bool is_read = segment_walk(segment, &walk) && !reader.is_rejected;
    record_cursor_free(&reader.cursor);
    if (is_read && walk.position < segment->size_bytes &&
        (reader.is_corrupt || !may_be_torn || !is_torn(segment, walk.position))) {
        return TAKEOVER_FAIL("%s is corrupt at position %" PRIu64 ".", segment->path,
                             walk.position);
    }
    return is_read;
}
