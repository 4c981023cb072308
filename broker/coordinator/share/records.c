/* A scan keeps one record and 64 KiB unpacked, however far its batch expands. */
#include "broker/coordinator/share/records.h"

#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/min_max.h"

static void add_filtered(struct share_scan *scan, const struct record *record)
{
    struct share_span *spans = (void *)scan->filtered.data;
    size_t count = scan->filtered.length / sizeof *spans;
    if (count > 0 && spans[count - 1].last + 1 == record->offset) {
        spans[count - 1].last++;
    } else {
        const struct share_span span = {record->offset, record->offset};
        buffer_append(&scan->filtered, &span, sizeof span);
    }
    scan->filtered_bytes += record->body.length;
}

static void examine(struct share_scan *scan, const struct where *condition)
{
    const struct record *record = &scan->record;
    bool is_met = true;
    scan->undecided =
        condition != NULL ? where_step(condition, record, &is_met, &scan->has_unreadable) : NULL;
    if (scan->undecided != NULL) {
        return;
    }
    scan->next = record->offset + 1;
    if (!is_met) {
        add_filtered(scan, record);
        return;
    }
    struct share_entry entry = {record->offset, SHARE_NO_KEY};
    const struct view key = record->key;
    if (key.data != NULL) {
        entry.hash = max_u64(XXH64(key.data, key.length, scan->seed), SHARE_MIN_HASH);
        entry.key_length = (uint8_t)min_u64(key.length, UINT8_MAX);
        memcpy(entry.key, key.data, min_u64(key.length, sizeof entry.key));
    }
    buffer_append(&scan->entries, &entry, sizeof entry);
}

static bool is_in_place(const struct batch_header *header)
{
    return batch_compression(header) == COMPRESSION_NONE &&
           batch_size_bytes(header) <= SHARE_MAX_EXAMINED_BYTES;
}

static bool start_batch(struct share_scan *scan)
{
    struct view batch;
    struct batch_header header;
    if (batch_next(&scan->batches, &batch, &header) != STATUS_OK ||
        header.base_offset >= scan->below) {
        scan->next = scan->below;
        return true;
    }
    scan->next = max_i64(scan->next, header.base_offset);
    scan->iterator = record_iterator_start(&header, VIEW_EMPTY);
    if (is_in_place(&header)) {
        return batch_unpack(batch, &header, batch.length, &scan->unpacked, &scan->iterator.left) ==
               STATUS_OK;
    }
    return record_stream_start(&scan->stream, batch, &header) == STATUS_OK;
}

static bool unpack_more(struct share_scan *scan)
{
    const struct view left = scan->iterator.left;
    struct view more;
    if (left.length > SHARE_MAX_EXAMINED_BYTES ||
        record_stream_bytes(&scan->stream, &more) != STATUS_OK) {
        return false;
    }
    if (left.length < scan->unpacked.length) {
        memmove(scan->unpacked.data, left.data, left.length);
        scan->unpacked.length = left.length;
    }
    buffer_append(&scan->unpacked, more.data, more.length);
    scan->iterator.left = buffer_view(&scan->unpacked);
    return true;
}

/* False if the rest of the batch cannot be examined. */
static bool advance(struct share_scan *scan)
{
    if (scan->iterator.left_count == 0) {
        return start_batch(scan);
    }
    const struct view left = scan->iterator.left;
    enum status status = record_next(&scan->iterator, &scan->record);
    if (status == STATUS_TRUNCATED && !is_in_place(&scan->iterator.header)) {
        scan->iterator.left = left;
        return unpack_more(scan);
    }
    if (status == STATUS_OK && scan->record.offset >= scan->next &&
        scan->record.offset < scan->below) {
        examine(scan, scan->filter);
    }
    return status == STATUS_OK;
}

bool share_scan_step(struct share_scan *scan)
{
    if (scan->undecided != NULL) {
        examine(scan, scan->undecided);
    } else if (scan->next < scan->unknown_below) {
        const struct share_entry entry = {scan->next++, SHARE_UNKNOWN_KEY};
        buffer_append(&scan->entries, &entry, sizeof entry);
    } else if (!advance(scan)) {
        scan->unknown_below = batch_last_offset(&scan->iterator.header) + 1;
        scan->iterator.left_count = 0;
    }
    return scan->next < scan->below &&
           scan->entries.length / sizeof(struct share_entry) < scan->max_entries &&
           scan->filtered.length / sizeof(struct share_span) <= scan->max_entries;
}

void share_scan_free(struct share_scan *scan)
{
    record_stream_free(&scan->stream);
    buffer_free(&scan->unpacked);
    buffer_free(&scan->entries);
    buffer_free(&scan->filtered);
}
