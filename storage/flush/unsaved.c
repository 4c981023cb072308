/* index_end is base_offset:8 offsets_bytes:4 times_bytes:4, an offset entry, and a time entry if
 * one is unsaved. producers is offset:8 and the content of a snapshot file.
 *
 * Only a job that syncs writes index entries, so those in the files are durable. */
#include "storage/flush/unsaved.h"

#include "base/bytes.h"
#include "base/min_max.h"
#include "storage/log_content.h"

enum { INDEX_HEADER_BYTES = 16, OFFSET_BYTES = 8 };

/* A log saves its indexes at between one and two times this, so that not all do in one round. */
enum { UNSAVED_INDEX_BYTES = 1024 };

void unsaved_allow(struct log_shard *shard, size_t min_jobs)
{
    shard->unsaved_min_jobs = min_jobs;
}

bool unsaved_is_allowed(const struct partition_log *log)
{
    return log->shard->job_count >= log->shard->unsaved_min_jobs;
}

bool unsaved_keeps_indexes(const struct partition_log *log)
{
    const struct log_segment *active = log_active(log->content);
    uint32_t spread =
        load_be32(log->identity.topic_id.bytes) + (uint32_t)log->identity.partition * 397U;
    size_t max_bytes = UNSAVED_INDEX_BYTES + spread % UNSAVED_INDEX_BYTES;
    /* The pairs of gap_entries.h are read from the file. */
    return unsaved_is_allowed(log) && !log->content->has_gaps &&
           active->offsets.pending.length + active->times.pending.length < max_bytes;
}

/* The last entry outside the file whose relative offset, at that position in it, is below the
 * limit; or null. */
static const uint8_t *last_unsaved(const struct log_index *index, size_t position, int64_t limit)
{
    const struct buffer *parts[] = {&index->pending, &index->flying};
    for (size_t i = 0; i < 2; i++) {
        for (size_t end = parts[i]->length; end > 0; end -= index->entry_bytes) {
            const uint8_t *entry = parts[i]->data + end - index->entry_bytes;
            if (load_be32(entry + position) < limit) {
                return entry;
            }
        }
    }
    return NULL;
}

static void save_index_end(const struct log_segment *segment, int64_t next_offset,
                           struct buffer *out)
{
    const uint8_t *offset = last_unsaved(&segment->offsets, 0, next_offset - segment->base_offset);
    if (offset == NULL) {
        return;
    }
    const uint8_t *time = last_unsaved(&segment->times, OFFSET_BYTES, load_be32(offset) + 1LL);
    buffer_append_be64(out, (uint64_t)segment->base_offset);
    buffer_append_be32(out, (uint32_t)segment->offsets.written_bytes);
    buffer_append_be32(out, (uint32_t)segment->times.written_bytes);
    buffer_append(out, offset, LOG_OFFSET_ENTRY_BYTES);
    if (time != NULL) {
        buffer_append(out, time, LOG_TIME_ENTRY_BYTES);
    }
}

void unsaved_save(struct partition_log *log, int64_t next_offset, struct buffer *index_end,
                  struct buffer *producers)
{
    const struct log_content *content = log->content;
    if (content == NULL || content->segment_count == 0) {
        return;
    }
    save_index_end(content->segments[log_segment_at(content, next_offset - 1)], next_offset,
                   index_end);
    if (content->unsaved_snapshot.length > 0 && content->unsaved_offset > content->snapshots[0]) {
        buffer_append_be64(producers, (uint64_t)content->unsaved_offset);
        buffer_append(producers, content->unsaved_snapshot.data, content->unsaved_snapshot.length);
    }
}

/* The time entries must have the max timestamp up to the last offset entry. A time index that was
 * rebuilt after the checkpoint may have it beyond the durable length. */
static bool hides_max_timestamp(struct view end, const struct buffer *offsets,
                                const struct buffer *times, struct saved_indexes saved)
{
    const size_t time_at = INDEX_HEADER_BYTES + LOG_OFFSET_ENTRY_BYTES;
    int32_t last_offset = log_index_load_offset(end.data + INDEX_HEADER_BYTES).offset;
    if (saved.offsets_bytes >= LOG_OFFSET_ENTRY_BYTES) {
        const uint8_t *entry = offsets->data + saved.offsets_bytes - LOG_OFFSET_ENTRY_BYTES;
        last_offset = (int32_t)max_i64(last_offset, log_index_load_offset(entry).offset);
    }
    bool adds_time = end.length > time_at && saved.offsets_bytes == load_be32(end.data + 8);
    int64_t known_ms = adds_time ? log_index_load_time(end.data + time_at).timestamp_ms : 0;
    for (size_t at = saved.times_bytes; at + LOG_TIME_ENTRY_BYTES <= times->length;
         at += LOG_TIME_ENTRY_BYTES) {
        struct log_time_entry entry = log_index_load_time(times->data + at);
        if (entry.offset <= last_offset && entry.timestamp_ms > known_ms) {
            return true;
        }
    }
    return false;
}

/* What follows the durable entries is from a later job, which may have written only one file. */
struct saved_indexes unsaved_complete_indexes(const struct log_recovery *given, int64_t base_offset,
                                              struct buffer *offsets, struct buffer *times)
{
    const size_t time_at = INDEX_HEADER_BYTES + LOG_OFFSET_ENTRY_BYTES;
    const struct view end = given->index_end;
    if ((end.length != time_at && end.length != time_at + LOG_TIME_ENTRY_BYTES) ||
        (int64_t)load_be64(end.data) != base_offset) {
        return (struct saved_indexes){offsets->length, times->length};
    }
    const struct saved_indexes durable = {load_be32(end.data + 8), load_be32(end.data + 12)};
    const struct saved_indexes saved = {min_u64(offsets->length, durable.offsets_bytes),
                                        min_u64(times->length, durable.times_bytes)};
    if (hides_max_timestamp(end, offsets, times, saved)) {
        return (struct saved_indexes){offsets->length, times->length};
    }
    offsets->length = saved.offsets_bytes;
    times->length = saved.times_bytes;
    if (saved.offsets_bytes == durable.offsets_bytes && saved.times_bytes == durable.times_bytes) {
        buffer_append(offsets, end.data + INDEX_HEADER_BYTES, LOG_OFFSET_ENTRY_BYTES);
        buffer_append(times, end.data + time_at, end.length - time_at);
    }
    return saved;
}

static void adopt(struct log_index *index, size_t saved_bytes, const struct buffer *entries)
{
    saved_bytes -= saved_bytes % index->entry_bytes;
    if (index->written_bytes > saved_bytes) {
        buffer_append(&index->pending, entries->data + saved_bytes,
                      index->written_bytes - saved_bytes);
        index->written_bytes = saved_bytes;
    }
}

void unsaved_adopt_indexes(struct log_segment *segment, struct saved_indexes saved,
                           const struct buffer *offsets, const struct buffer *times)
{
    adopt(&segment->offsets, saved.offsets_bytes, offsets);
    adopt(&segment->times, saved.times_bytes, times);
}

int64_t unsaved_producers_offset(const struct log_recovery *given)
{
    return given->producers.length > OFFSET_BYTES ? (int64_t)load_be64(given->producers.data) : -1;
}

enum status unsaved_load_producers(struct partition_log *log, const struct log_recovery *given)
{
    struct view snapshot =
        view_slice(given->producers, OFFSET_BYTES, given->producers.length - OFFSET_BYTES);
    enum status status = producer_state_load(partition_log_producers(log), snapshot);
    if (status == STATUS_OK) {
        buffer_append(&log->content->unsaved_snapshot, snapshot.data, snapshot.length);
        log->content->unsaved_offset = unsaved_producers_offset(given);
    }
    return status;
}
