/* The marks are kept as they are stored: the offset of a period's first late record, and the
 * arrival of its last one, as two int64. */
#include "storage/arrivals.h"

#include <string.h>

#include "base/bytes.h"
#include "base/min_max.h"
#include "io/clock.h"
#include "storage/log_content.h"

enum {
    MARK_BYTES = 16,
    TIME_AT = 8,
    MAX_MARKS = 64,
    LATE_MS = 60 * 60 * 1000,
    PERIOD_MS = 6 * 60 * 60 * 1000,
};

static int64_t time_of(const uint8_t *mark)
{
    return (int64_t)load_be64(mark + TIME_AT);
}

static void add(struct partition_log *log, int64_t offset, int64_t now_ms)
{
    if (log->settings->arrival_retention_ms == 0 || log->content == NULL) {
        return;
    }
    struct buffer *marks = &log->content->arrivals;
    uint8_t *last = marks->length > 0 ? marks->data + marks->length - MARK_BYTES : NULL;
    if (last == NULL || (time_of(last) / PERIOD_MS < now_ms / PERIOD_MS &&
                         marks->length < (size_t)MAX_MARKS * MARK_BYTES)) {
        buffer_append_be64(marks, (uint64_t)offset);
        buffer_append_be64(marks, (uint64_t)now_ms);
    } else {
        store_be64(last, (uint64_t)min_i64(offset, (int64_t)load_be64(last)));
        store_be64(last + TIME_AT, (uint64_t)max_i64(now_ms, time_of(last)));
    }
}

void arrivals_note(struct partition_log *log, const struct batch_header *header, int64_t now_ms)
{
    if (header->max_timestamp < now_ms - LATE_MS) {
        add(log, header->base_offset, now_ms);
    }
}

void arrivals_renew(struct partition_log *log, int64_t now_ms)
{
    add(log, 0, now_ms);
}

void arrivals_expire(struct partition_log *log, int64_t now_ms)
{
    struct buffer *marks = &log->content->arrivals;
    size_t kept = 0;
    for (size_t at = 0; at < marks->length; at += MARK_BYTES) {
        /* A clock may have been ahead. The caller's time may be that of a slower node. */
        int64_t time_ms = min_i64(time_of(marks->data + at), clock_wall_ms());
        if (time_ms >= now_ms - log->settings->arrival_retention_ms) {
            memmove(marks->data + kept, marks->data + at, TIME_AT);
            store_be64(marks->data + kept + TIME_AT, (uint64_t)time_ms);
            kept += MARK_BYTES;
        }
    }
    marks->length = kept;
}

struct view arrivals_of(const struct partition_log *log)
{
    return log->content != NULL && log->settings->arrival_retention_ms > 0
               ? buffer_view(&log->content->arrivals)
               : VIEW_EMPTY;
}

void arrivals_adopt(struct partition_log *log, struct view marks)
{
    if (marks.length > 0 && marks.length % MARK_BYTES == 0 &&
        marks.length / MARK_BYTES <= MAX_MARKS) {
        struct buffer *own = &log_content_of(log)->arrivals;
        own->length = 0;
        buffer_append(own, marks.data, marks.length);
    }
}

int64_t arrivals_newest_ms(struct view marks, int64_t end_offset, int64_t timestamp_ms)
{
    for (size_t at = 0; at < marks.length; at += MARK_BYTES) {
        if ((int64_t)load_be64(marks.data + at) < end_offset) {
            timestamp_ms = max_i64(timestamp_ms, time_of(marks.data + at));
        }
    }
    return timestamp_ms;
}
