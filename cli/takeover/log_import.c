/* The first pass finds the valid batches and the offset and time indexes of each segment. As in
 * Kafka, segments from the recovery point on are checked whole, and the log ends at the first
 * invalid batch. The second pass replays the batches after a producer snapshot; after a clean
 * shutdown there are none. */
#include "cli/takeover/log_import.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/bytes.h"
#include "cli/takeover/import_steps.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_aborted.h"
#include "storage/log_index.h"
#include "storage/verify/batch_check.h"

#define EPOCHS_NAME "leader-epoch-checkpoint"

struct import import_begin(const char *to, struct imported_log *result)
{
    *result = (struct imported_log){0};
    return (struct import){
        .to = to, .result = result, .replay = log_replay_new(), .replay_from = INT64_MAX};
}

void import_end(struct import *import)
{
    log_replay_free(import->replay);
    log_epochs_free(&import->epochs);
    buffer_free(&import->offsets);
    buffer_free(&import->times);
    buffer_free(&import->scratch);
}

bool import_write_file(const char *to, int64_t offset, const char *suffix, struct view content)
{
    return to == NULL || files_write(segment_path(to, offset, suffix).text, content);
}

bool import_check_folder(const char *to, struct uuid topic_id)
{
    enum partition_dir_owner owner;
    return files_check(partition_dir_owner(to, topic_id, &owner), "read", to) &&
           (owner != PARTITION_DIR_FOREIGN ||
            TAKEOVER_FAIL("Cannot create %s: that directory belongs to another topic. Use a file "
                          "system that does not ignore case.",
                          to));
}

bool import_make_folder(const char *to, struct uuid topic_id)
{
    char id[UUID_TEXT_LENGTH + 1];
    char text[64];
    assert(!uuid_is_zero(topic_id));
    uuid_text(topic_id, id);
    snprintf(text, sizeof text, "version: 0\ntopic_id: %s", id);
    return import_check_folder(to, topic_id) && files_make_directory(to) &&
           files_write(PATH_IN(to, "partition.metadata"), view_text(text));
}

bool import_write_active(const char *to, int64_t base_offset, struct view batches,
                         const struct log_epochs *epochs)
{
    struct buffer text = {0};
    if (!files_check_new(segment_path(to, base_offset, ".log").text)) {
        return false;
    }
    log_epochs_save(epochs, &text);
    bool is_written = import_write_file(to, base_offset, ".log", batches) &&
                      import_write_file(to, base_offset, ".index", VIEW_EMPTY) &&
                      import_write_file(to, base_offset, ".timeindex", VIEW_EMPTY) &&
                      files_write(PATH_IN(to, EPOCHS_NAME), buffer_view(&text));
    buffer_free(&text);
    return is_written;
}

bool log_import_batches(const char *to, struct uuid topic_id, int64_t base_offset,
                        struct view batches)
{
    const struct log_epochs epochs = {&(struct log_epoch){0, base_offset}, 1, 1};
    return import_make_folder(to, topic_id) &&
           import_write_active(to, base_offset, batches, &epochs);
}

/* Segments ------------------------------------------------------------------------------------ */

/* A walk from the last index entry at or below an offset to the batch that has the offset. */
struct probe {
    int64_t offset;
    int64_t entry_offset; /* -1 once a batch has ended there, or without an entry */
    int64_t max_timestamp;
    struct batch_header last;
    uint64_t position;
    int64_t max_timestamp_offset;
};

static bool probe_batch(struct segment_walk *walk, const struct batch_header *header,
                        struct view batch)
{
    struct probe *probe = walk->context;
    (void)batch;
    if (walk->has_converted ||
        (probe->entry_offset >= 0 && probe->entry_offset != batch_last_offset(header))) {
        return false;
    }
    probe->entry_offset = -1;
    probe->last = *header;
    if (header->record_count > 0 && header->max_timestamp > probe->max_timestamp) {
        probe->max_timestamp = header->max_timestamp;
        probe->max_timestamp_offset = batch_last_offset(header);
    }
    return batch_last_offset(header) < probe->offset;
}

static bool probe_to(const struct import *import, struct kafka_segment segment, int64_t offset,
                     struct probe *probe)
{
    assert(import->offsets.length % LOG_OFFSET_ENTRY_BYTES == 0);
    struct segment_walk walk = {.each = probe_batch, .context = probe};
    *probe = (struct probe){offset, -1, -1, {.base_offset = -1}};
    for (size_t at = 0; at < import->offsets.length; at += LOG_OFFSET_ENTRY_BYTES) {
        struct log_offset_entry entry = log_index_load_offset(import->offsets.data + at);
        if (segment.base_offset + entry.offset > offset) {
            break;
        }
        probe->entry_offset = segment.base_offset + entry.offset;
        walk.position = (uint64_t)entry.position;
    }
    bool is_read = segment_walk(&segment, &walk);
    probe->position = walk.position;
    return is_read;
}

static bool has_ordered_indexes(const struct import *import, const struct kafka_segment *segment)
{
    struct log_offset_entry last = {-1, -1};
    bool is_ordered = import->offsets.length % LOG_OFFSET_ENTRY_BYTES == 0 &&
                      import->times.length % LOG_TIME_ENTRY_BYTES == 0 && import->times.length > 0;
    for (size_t at = 0; at < import->offsets.length && is_ordered; at += LOG_OFFSET_ENTRY_BYTES) {
        struct log_offset_entry entry = log_index_load_offset(import->offsets.data + at);
        is_ordered = entry.offset > last.offset && entry.position > last.position &&
                     (uint64_t)entry.position < segment->size_bytes;
        last = entry;
    }
    return is_ordered;
}

/* Drops the entries beyond the cut, which may also be torn. */
static void cut_indexes(struct import *import, const struct kafka_segment *segment)
{
    int64_t end = segment->end_offset - segment->base_offset;
    struct log_offset_entry last = {-1, -1};
    for (size_t at = 0; at < import->offsets.length; at += LOG_OFFSET_ENTRY_BYTES) {
        struct log_offset_entry entry = {-1, -1};
        if (at + LOG_OFFSET_ENTRY_BYTES <= import->offsets.length) {
            entry = log_index_load_offset(import->offsets.data + at);
        }
        if (entry.offset <= last.offset || entry.offset >= end) {
            import->offsets.length = at;
        }
        last = entry;
    }
    int64_t last_ms = 0;
    for (size_t at = 0; at < import->times.length; at += LOG_TIME_ENTRY_BYTES) {
        struct log_time_entry entry = {-1, -1};
        if (at + LOG_TIME_ENTRY_BYTES <= import->times.length) {
            entry = log_index_load_time(import->times.data + at);
        }
        if (entry.timestamp_ms <= last_ms || entry.offset >= end) {
            import->times.length = at;
        }
        last_ms = entry.timestamp_ms;
    }
}

/* Reads Kafka's indexes, and compares their last entries with the batches. They do not fit where
 * its cleaner wrote one entry for several batches. */
static bool check_indexes(struct import *import, struct kafka_segment *segment, bool *fit)
{
    struct probe first;
    struct probe end;
    struct probe newest;
    assert(!*fit);
    if (!segment_read_index(&import->log, segment, ".index", &import->offsets) ||
        !segment_read_index(&import->log, segment, ".timeindex", &import->times)) {
        return false;
    }
    if (segment->is_cut) {
        cut_indexes(import, segment);
    }
    if (!has_ordered_indexes(import, segment)) {
        return true;
    }
    if (!probe_to(import, *segment, -1, &first) || !probe_to(import, *segment, INT64_MAX, &end)) {
        return false;
    }
    struct buffer *times = &import->times;
    if (segment->is_cut &&
        end.max_timestamp >
            log_index_load_time(times->data + times->length - LOG_TIME_ENTRY_BYTES).timestamp_ms) {
        buffer_append_be64(times, (uint64_t)end.max_timestamp);
        buffer_append_be32(times, (uint32_t)(end.max_timestamp_offset - segment->base_offset));
    }
    uint8_t *entry = times->data + times->length - LOG_TIME_ENTRY_BYTES;
    const struct log_time_entry max = log_index_load_time(entry);
    if (!probe_to(import, *segment, segment->base_offset + max.offset, &newest)) {
        return false;
    }
    *fit = first.last.base_offset >= 0 && end.position == segment->size_bytes &&
           end.max_timestamp <= max.timestamp_ms && newest.last.base_offset >= 0 &&
           newest.last.max_timestamp == max.timestamp_ms;
    if (*fit) {
        import->max_timestamp = max.timestamp_ms;
        /* Some releases name the record with that timestamp, and not the end of its batch. */
        store_be32(entry + sizeof max.timestamp_ms,
                   (uint32_t)(batch_last_offset(&newest.last) - segment->base_offset));
        segment->end_offset = batch_last_offset(&end.last) + 1;
        if (!batch_has_epoch(&import->epochs, &first.last) ||
            !batch_has_epoch(&import->epochs, &end.last)) {
            log_epochs_cut_back(&import->epochs, 0);
        }
        if (end.last.leader_epoch > import->result->leader_epoch) {
            import->result->leader_epoch = end.last.leader_epoch;
        }
    }
    return true;
}

/* Reads verify batches against the leader epochs, so epochs that contradict a batch are dropped. */
static bool index_batch(struct segment_walk *walk, const struct batch_header *header,
                        struct view batch)
{
    struct import *import = walk->context;
    (void)batch;
    uint64_t position = import->batch_bytes;
    import->batch_bytes += batch_size_bytes(header);
    if (import->batch_bytes > INT32_MAX) {
        return false;
    }
    log_replay_index(import->replay, position, header);
    if (header->max_timestamp > import->max_timestamp) {
        import->max_timestamp = header->max_timestamp;
    }
    if (walk->checks_crc) {
        log_epochs_note(&import->epochs, header->leader_epoch, header->base_offset);
    }
    if (!batch_has_epoch(&import->epochs, header)) {
        log_epochs_cut_back(&import->epochs, 0);
    }
    if (header->leader_epoch > import->result->leader_epoch) {
        import->result->leader_epoch = header->leader_epoch;
    }
    return true;
}

/* Truncates an unsynced segment, and the log with it, at the first invalid batch. */
static bool scan_segment(struct import *import, struct kafka_segment *segment, bool is_synced)
{
    struct segment_walk walk = {0, !is_synced, index_batch, import};
    log_replay_roll(import->replay, segment->base_offset);
    if (!segment_walk(segment, &walk)) {
        return false;
    }
    import->is_converted = walk.has_converted;
    if (import->batch_bytes > INT32_MAX) {
        return TAKEOVER_FAIL("%s would exceed 2 GiB in the current record format.", segment->path);
    }
    if (walk.position == segment->size_bytes) {
        return true;
    }
    if (is_synced) {
        return TAKEOVER_FAIL("%s is corrupt at position %" PRIu64
                             ", which the broker had synced. Restore "
                             "the file, or delete its records with that broker.",
                             segment->path, walk.position);
    }
    log_warn(TAKEOVER_LOG,
             "%s has no valid batch at position %" PRIu64 ", so the log ends at offset "
             "%" PRId64 ", as it would in Kafka. This is normal after a crash.",
             segment->path, walk.position, segment->end_offset);
    segment->size_bytes = walk.position;
    import->log.segments.count = (int32_t)(segment - import->log.segments.items) + 1;
    return true;
}

bool import_segment(struct import *import, struct kafka_segment *segment, bool is_synced)
{
    struct imported_log *result = import->result;
    int64_t base = segment->base_offset;
    bool fit = false;
    import->batch_bytes = 0;
    import->max_timestamp = 0;
    import->is_converted = false;
    if (base < result->end_offset) {
        return TAKEOVER_FAIL("The offsets of %s overlap the previous segment.", segment->path);
    }
    if ((is_synced && segment->size_bytes > 0 && !check_indexes(import, segment, &fit)) ||
        (!fit && !scan_segment(import, segment, is_synced))) {
        return false;
    }
    assert((segment->end_offset > base) == (segment->size_bytes > 0));
    char index[64];
    snprintf(index, sizeof index, "%020" PRId64 ".index", base);
    bool has_index = segment->is_swap || ARRAY_FIND(import->log.names, index) != NULL;
    if ((!is_synced || !has_index) && base < import->replay_from) {
        import->replay_from = base; /* Kafka rebuilds the .txnindex in both cases */
    }
    if (result->size_bytes == 0) {
        result->oldest_segment_ms = import->max_timestamp;
    }
    result->end_offset = segment->end_offset;
    result->size_bytes += (int64_t)segment->size_bytes;
    bool is_last = segment == &import->log.segments.items[import->log.segments.count - 1];
    if (import->to == NULL || (is_last && segment->size_bytes == 0)) {
        return true;
    }
    const struct replayed_indexes indexes =
        fit ? (struct replayed_indexes){buffer_view(&import->offsets), buffer_view(&import->times)}
            : log_replay_finish(import->replay);
    const struct path to = segment_path(import->to, base, ".log");
    bool is_there;
    if (import->is_converted) {
        is_there = segment_convert(*segment, to.text, &result->copied_bytes);
    } else if (import->copies) {
        is_there = files_copy(segment->path, to.text, segment->size_bytes, &result->copied_bytes);
    } else {
        is_there = files_link(segment->path, to.text, segment->size_bytes, &result->copied_bytes);
    }
    return is_there && import_write_file(import->to, base, ".index", indexes.offsets) &&
           import_write_file(import->to, base, ".timeindex", indexes.times);
}

/* Producers and transactions ------------------------------------------------------------------ */

bool import_load_snapshot(struct import *import, int64_t first_offset)
{
    const struct kafka_log *log = &import->log;
    for (int32_t i = log->names.count - 1; i >= 0; i--) {
        int64_t offset;
        if (!segment_parse_name(log->names.items[i], ".snapshot", &offset) ||
            offset > import->replay_from || offset > import->result->end_offset ||
            offset < first_offset) {
            continue;
        }
        if (!files_read(PATH_IN(log->path, log->names.items[i]), &import->scratch)) {
            return false;
        }
        if (producer_state_load(log_replay_producers(import->replay),
                                buffer_view(&import->scratch)) == STATUS_OK) {
            import->replay_from = offset;
            return true;
        }
    }
    import->replay_from = 0;
    return true;
}

static bool replay_batch(struct segment_walk *walk, const struct batch_header *header,
                         struct view batch)
{
    struct import *import = walk->context;
    if (header->base_offset >= import->replay_from) {
        log_replay_producer(import->replay, header, batch);
    }
    return true;
}

/* Old releases also index a transaction without records, which hides nothing. */
bool import_copy_aborted(struct import *import, const struct kafka_segment *segment,
                         struct buffer *entries)
{
    const struct buffer *bytes = &import->scratch;
    assert(segment->base_offset < import->replay_from);
    if (!segment_read_index(&import->log, segment, ".txnindex", &import->scratch)) {
        return false;
    }
    size_t length = bytes->length - bytes->length % LOG_ABORTED_ENTRY_BYTES;
    bool is_valid = length == bytes->length || segment->is_cut;
    for (size_t at = 0; at < length && is_valid; at += LOG_ABORTED_ENTRY_BYTES) {
        struct aborted_txn txn;
        if (!aborted_txn_decode(bytes->data + at, &txn)) {
            is_valid = txn.first_offset == txn.last_offset;
        } else if (txn.last_offset < import->replay_from) {
            buffer_append(entries, bytes->data + at, LOG_ABORTED_ENTRY_BYTES);
        }
    }
    return is_valid || TAKEOVER_FAIL("The .txnindex of %s is corrupt. Remove that segment's .index "
                                     "file to have both rebuilt.",
                                     segment->path);
}

static bool replay_segment(struct import *import, struct kafka_segment segment)
{
    struct buffer entries = {0};
    struct segment_walk walk = {.each = replay_batch, .context = import};
    bool is_done = segment.base_offset >= import->replay_from ||
                   import_copy_aborted(import, &segment, &entries);
    if (is_done && segment.end_offset > import->replay_from) {
        log_replay_roll(import->replay, segment.base_offset);
        is_done =
            segment_walk(&segment, &walk) &&
            (walk.position == segment.size_bytes ||
             TAKEOVER_FAIL("%s is corrupt at position %" PRIu64 ".", segment.path, walk.position));
        const struct view replayed = log_replay_finish(import->replay).aborted;
        buffer_append(&entries, replayed.data, replayed.length);
    }
    assert(entries.length % LOG_ABORTED_ENTRY_BYTES == 0);
    is_done =
        is_done && (entries.length == 0 || import_write_file(import->to, segment.base_offset,
                                                             ".txnindex", buffer_view(&entries)));
    buffer_free(&entries);
    return is_done;
}

static bool import_producers(struct import *import)
{
    bool is_done = import_load_snapshot(import, import->log.segments.items[0].base_offset);
    EACH(segment, import->log.segments) {
        is_done = is_done && replay_segment(import, *segment);
    }
    const struct producer_state *producers = log_replay_producers(import->replay);
    import->scratch.length = 0;
    producer_state_save(producers, INT64_MAX, &import->scratch);
    return is_done && (producer_state_count(producers) == 0 ||
                       import_write_file(import->to, import->result->end_offset, ".snapshot",
                                         buffer_view(&import->scratch)));
}

/* The log ------------------------------------------------------------------------------------- */

bool import_load_epochs(struct import *import)
{
    bool is_read = files_read(PATH_IN(import->log.path, EPOCHS_NAME), &import->scratch);
    if (is_read && log_epochs_load(&import->epochs, buffer_view(&import->scratch)) == STATUS_OK) {
        import->result->leader_epoch = log_epochs_at(&import->epochs, INT64_MAX);
    }
    return is_read;
}

static bool import_segments(struct import *import, const struct kafka_folder *folder)
{
    struct imported_log *result = import->result;
    const struct kafka_log *log = &import->log;
    result->start_offset = folder->log_start;
    for (int32_t i = 0; i < log->segments.count; i++) {
        struct kafka_segment *segment = &log->segments.items[i];
        int64_t next = i + 1 < log->segments.count ? segment[1].base_offset : INT64_MAX;
        if (!import_segment(import, segment, next <= folder->recovery_point)) {
            return false;
        }
    }
    if (log->segments.count == 0 || result->end_offset < result->start_offset) {
        result->end_offset = result->start_offset;
        return true;
    }
    if (log->segments.items[0].base_offset > result->start_offset) {
        result->start_offset = log->segments.items[0].base_offset;
    }
    return import_producers(import);
}

/* Only a read of every batch could tell that the log was never compacted, so it may have gaps. */
static bool import_log(struct import *import, const struct kafka_folder *folder,
                       struct uuid topic_id)
{
    struct kafka_log *log = &import->log;
    while (log->segments.count > 1 && log->segments.items[1].base_offset <= folder->log_start) {
        log->segments.items++;
        log->segments.count--;
    }
    bool is_written = folder->log_start > 0;
    EACH(segment, log->segments) {
        is_written |= segment->base_offset > 0 || segment->size_bytes > 0;
    }
    if (!is_written) {
        return true;
    }
    if ((import->to != NULL && !import_make_folder(import->to, topic_id)) ||
        !import_segments(import, folder)) {
        return false;
    }
    assert(import->result->start_offset <= import->result->end_offset);
    log_epochs_cut_back(&import->epochs, import->result->end_offset);
    return import->to == NULL || (files_write(PATH_IN(import->to, "gaps"), VIEW_EMPTY) &&
                                  import_write_active(import->to, import->result->end_offset,
                                                      VIEW_EMPTY, &import->epochs));
}

bool log_import(const char *from, const struct kafka_folder *folder, const char *to,
                struct uuid topic_id, struct imported_log *result)
{
    struct arena arena;
    struct import import = import_begin(to, result);
    assert(folder->log_start >= 0 && folder->recovery_point >= 0);
    array_arena_init(&arena);
    bool is_done = segments_list(&arena, from, &import.log) && import_load_epochs(&import) &&
                   import_log(&import, folder, topic_id);
    import_end(&import);
    arena_free(&arena);
    return is_done;
}
