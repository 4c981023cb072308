/* A scan keeps one record in memory, however far its batch expands. */
#include "features/queues/partition/records.h"

#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/min_max.h"

enum { STEP_CREDIT = 32 * 1024 };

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

static void start_batch(struct share_scan *scan)
{
    struct view batch;
    struct batch_header header;
    if (batch_next(&scan->batches, &batch, &header) != STATUS_OK ||
        header.base_offset >= scan->below) {
        scan->next = scan->below;
        return;
    }
    scan->next = max_i64(scan->next, header.base_offset);
    scan->cursor.max_record_bytes = scan->max_record_bytes;
    record_cursor_start(&scan->cursor, batch, &header);
    scan->is_in_batch = true;
}

static void pass_unread(struct share_scan *scan, int64_t below)
{
    scan->unknown_below = below;
    scan->has_unreadable = scan->has_unreadable || (scan->filter != NULL && scan->next < below);
}

static void read_record(struct share_scan *scan)
{
    const struct record *record = &scan->record;
    int64_t credit = STEP_CREDIT;
    enum status status = record_cursor_next(&scan->cursor, &credit, &scan->record);
    if (status == STATUS_OK || status == STATUS_LIMIT) {
        bool is_wanted = record->offset >= scan->next && record->offset < scan->below;
        if (is_wanted && status == STATUS_OK) {
            examine(scan, scan->filter);
        } else if (is_wanted) {
            scan->next = record->offset;
            pass_unread(scan, record->offset + 1);
        }
    } else if (status != STATUS_BUSY) {
        scan->is_in_batch = false;
        if (status != STATUS_NOT_FOUND) {
            pass_unread(scan, batch_last_offset(&scan->cursor.iterator.header) + 1);
        }
    }
}

bool share_scan_step(struct share_scan *scan)
{
    if (scan->undecided != NULL) {
        examine(scan, scan->undecided);
    } else if (scan->next < scan->unknown_below) {
        const struct share_entry entry = {scan->next++, SHARE_UNKNOWN_KEY};
        buffer_append(&scan->entries, &entry, sizeof entry);
    } else if (scan->is_in_batch) {
        read_record(scan);
    } else {
        start_batch(scan);
    }
    return scan->next < scan->below &&
           scan->entries.length / sizeof(struct share_entry) < scan->max_entries &&
           scan->filtered.length / sizeof(struct share_span) <= scan->max_entries;
}

void share_scan_free(struct share_scan *scan)
{
    record_cursor_free(&scan->cursor);
    buffer_free(&scan->entries);
    buffer_free(&scan->filtered);
}
