/* Kafka and earlier releases take a repeated entry as an ordinary one. */
#include "storage/verify/gap_entries.h"

#include "storage/verify/segment_check.h"

/* An index of 64 MiB gets no more pairs, because recovery reads it whole. */
enum { MAX_ENTRIES = 8 * 1024 * 1024 };

void gap_entries_add_pair(struct log_segment *segment, struct log_offset_entry entry)
{
    if (log_index_count(&segment->offsets) >= MAX_ENTRIES) {
        return;
    }
    if (entry.offset > segment->last_index_offset) {
        log_index_add_offset(&segment->offsets, entry);
    }
    log_index_add_offset(&segment->offsets, entry);
    segment->last_index_offset = entry.offset;
    log_segment_end_times(segment); /* recovery needs the max timestamp up to each entry */
}

/* Whether a gap lies before this position and offset. If so, the previous batch gets its pair. */
static bool note_gap(struct log_segment *segment, uint64_t position, int64_t offset)
{
    struct gap_writer *last = &segment_check_of(segment)->last_batch;
    if (position == 0) {
        return offset > segment->base_offset;
    }
    bool has_gap = last->end == position && offset - segment->base_offset - 1 > last->entry.offset;
    if (has_gap && !last->has_pair) {
        gap_entries_add_pair(segment, last->entry);
        last->has_pair = true;
    }
    return has_gap;
}

void gap_entries_index(struct log_segment *segment, int64_t interval_bytes, uint64_t position,
                       const struct batch_header *header)
{
    struct log_offset_entry entry = {(int32_t)(batch_last_offset(header) - segment->base_offset),
                                     (int32_t)position};
    bool is_indexed = entry.offset <= segment->last_index_offset; /* recovery replays it */
    bool has_gap = note_gap(segment, position, header->base_offset);
    log_segment_index_batch(segment, interval_bytes, position, header);
    if (has_gap && !is_indexed) {
        gap_entries_add_pair(segment, entry);
    }
    segment->check->last_batch =
        (struct gap_writer){entry, position + batch_size_bytes(header), has_gap || is_indexed};
}

void gap_entries_end(struct log_segment *segment, int64_t next_base_offset)
{
    if (segment->check != NULL) {
        note_gap(segment, segment->size_bytes, next_base_offset);
    }
}

/* Beyond the last entry, and after an error, the position is above any batch's. */
static struct log_offset_entry entry_at(struct gap_reader *reader, size_t number)
{
    if (number < reader->count && reader->failure == STATUS_OK &&
        (number < reader->first || number >= reader->first + reader->loaded)) {
        size_t got = 0;
        reader->first = number > 0 ? number - 1 : 0;
        reader->failure = file_read(reader->file, reader->first * LOG_OFFSET_ENTRY_BYTES,
                                    reader->bytes, sizeof reader->bytes, &got);
        reader->loaded = got / LOG_OFFSET_ENTRY_BYTES;
    }
    if (reader->failure != STATUS_OK || number >= reader->count ||
        number >= reader->first + reader->loaded) {
        return (struct log_offset_entry){-1, INT32_MAX};
    }
    return log_index_load_offset(reader->bytes + (number - reader->first) * LOG_OFFSET_ENTRY_BYTES);
}

static void open_at(struct gap_reader *reader, int64_t position)
{
    uint64_t size_bytes = 0;
    enum status status = file_open(reader->path, FILE_READ, &reader->file);
    status = status == STATUS_OK ? file_size(reader->file, &size_bytes) : status;
    reader->failure = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    reader->path = "";
    reader->count = (size_t)(size_bytes / LOG_OFFSET_ENTRY_BYTES);
    for (size_t high = position > 0 ? reader->count : 0; reader->next < high;) {
        size_t middle = reader->next + (high - reader->next) / 2;
        bool is_below = entry_at(reader, middle).position < position;
        reader->next = is_below ? middle + 1 : reader->next;
        high = is_below ? high : middle;
    }
}

int64_t gap_reader_find(struct gap_reader *reader, uint64_t position,
                        const struct batch_header *header)
{
    if (reader->path[0] != '\0') {
        open_at(reader, (int64_t)position);
    }
    for (; reader->next + 1 < reader->count && reader->failure == STATUS_OK; reader->next++) {
        struct log_offset_entry entry = entry_at(reader, reader->next);
        struct log_offset_entry second = entry_at(reader, reader->next + 1);
        if (entry.position < (int64_t)position || entry.position > second.position) {
            continue; /* a flipped position must not hide the later pairs */
        }
        bool is_pair = entry.position == (int64_t)position && second.position == entry.position &&
                       second.offset == entry.offset && entry.offset >= header->last_offset_delta;
        /* A power cut can leave zeros. They look like the pair of a first batch, but no other entry
         * follows them. */
        bool is_zeroed =
            position == 0 && entry.offset == 0 &&
            (reader->next > 0 || reader->count == 2 || entry_at(reader, 2).position == 0);
        return is_pair && !is_zeroed ? reader->segment + entry.offset - header->last_offset_delta
                                     : -1;
    }
    return -1;
}

bool gap_reader_is_moved(struct gap_reader *reader, uint64_t position,
                         const struct batch_header *header)
{
    int64_t base_offset = gap_reader_find(reader, position, header);
    return base_offset >= 0 && base_offset != header->base_offset;
}

struct log_offset_entry gap_reader_last_pair(struct gap_reader *reader)
{
    struct log_offset_entry last = {0};
    if (reader->path[0] != '\0') {
        open_at(reader, 0);
    }
    for (; reader->next + 1 < reader->count; reader->next++) {
        struct log_offset_entry entry = entry_at(reader, reader->next);
        struct log_offset_entry second = entry_at(reader, reader->next + 1);
        bool is_pair = entry.offset == second.offset && entry.position == second.position;
        last = is_pair && entry.offset > 0 ? entry : last;
    }
    return last;
}

enum status gap_reader_close(struct gap_reader *reader)
{
    file_unref(reader->file);
    reader->file = NULL;
    reader->count = 0;
    return reader->failure;
}
