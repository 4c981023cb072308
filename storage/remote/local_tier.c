/* Reads no file. */
#include "storage/remote/local_tier.h"

#include <assert.h>

#include "storage/bypass/log_places.h"
#include "storage/log_content.h"

/* A timestamp in the future must not keep a segment on the disk (KAFKA-20609). */
static bool has_reached(const struct log_segment *segment, struct segment_limit limit,
                        uint64_t newer_bytes, int64_t now_ms)
{
    bool has_time = segment->max_timestamp >= 0 && segment->max_timestamp <= now_ms;
    int64_t age_ms = now_ms - (has_time ? segment->max_timestamp : segment->touched_ms);
    return segment->size_bytes == 0 || limit.ms == 0 || (limit.ms > 0 && age_ms > limit.ms) ||
           (limit.bytes >= 0 && newer_bytes >= (uint64_t)limit.bytes);
}

/* The first segment from `number` on that is active, ends above `below` or is within the limit. */
static size_t first_kept(const struct partition_log *log, size_t number, struct segment_limit limit,
                         int64_t below, int64_t now_ms)
{
    const struct log_content *content = log->content;
    assert(number < content->segment_count);
    uint64_t newer = partition_log_bytes_above(log, content->segments[number]->base_offset);
    while (number + 1 < content->segment_count &&
           content->segments[number + 1]->base_offset <= below &&
           has_reached(content->segments[number], limit, newer, now_ms)) {
        newer -= content->segments[++number]->size_bytes;
    }
    return number;
}

int64_t local_tier_due_offset(const struct partition_log *log, int64_t from,
                              struct segment_limit lag, int64_t now_ms)
{
    assert(from >= log->start_offset);
    if (partition_log_segment_count(log) == 0) {
        return from;
    }
    size_t number = first_kept(log, log_segment_at(log->content, from), lag,
                               partition_log_last_stable(log), now_ms);
    return log->content->segments[number]->base_offset;
}

int64_t local_tier_next_boundary(const struct partition_log *log, int64_t offset)
{
    const struct log_content *content = log->content;
    assert(offset >= log->start_offset && offset < log->next_offset);
    size_t next = log_segment_at(content, offset) + 1;
    int64_t boundary =
        next < content->segment_count ? content->segments[next]->base_offset : log->next_offset;
    for (size_t i = 0; i < content->epochs.count; i++) {
        int64_t start = content->epochs.entries[i].start_offset;
        boundary = start > offset && start < boundary ? start : boundary;
    }
    assert(boundary > offset);
    return boundary;
}

uint64_t local_tier_bytes_from(const struct partition_log *log, int64_t offset)
{
    uint64_t bytes = 0;
    for (size_t i = partition_log_segment_count(log);
         i > 0 && log->content->segments[i - 1]->base_offset >= offset; i--) {
        bytes += log->content->segments[i - 1]->size_bytes;
    }
    return bytes;
}

uint64_t local_tier_bytes_between(const struct partition_log *log, int64_t from, int64_t below)
{
    const struct log_content *content = log->content;
    assert(from < below && below <= log->next_offset);
    return local_tier_bytes_from(log,
                                 content->segments[log_segment_at(content, from)]->base_offset) -
           local_tier_bytes_from(log, below);
}

int64_t local_tier_max_timestamp(const struct partition_log *log)
{
    int64_t largest = -1;
    for (size_t i = 0; i < partition_log_segment_count(log); i++) {
        int64_t timestamp = log->content->segments[i]->max_timestamp;
        largest = timestamp > largest ? timestamp : largest;
    }
    return largest;
}

void local_tier_trim(struct partition_log *log, struct segment_limit retention, int64_t uploaded,
                     int64_t now_ms)
{
    struct log_content *content = log->content;
    if (partition_log_segment_count(log) == 0 || log->status != STATUS_OK) {
        return;
    }
    const struct log_segment *kept =
        content->segments[first_kept(log, 0, retention, uploaded, now_ms)];
    int64_t start = kept->base_offset;
    assert(start <= uploaded || kept == content->segments[0]);
    if (kept == log_active(content) && kept->size_bytes > 0 &&
        !log_places_are_planned(content->places) && has_reached(kept, retention, 0, now_ms)) {
        log_roll(log, log->next_offset, now_ms);
        log_write_submit(log);
    }
    enum status status = partition_log_delete_records(log, start);
    assert(status == STATUS_OK);
}
