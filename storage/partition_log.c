/* Appending, and what a log says about itself.
 *
 * An append takes the batch into memory, notes it in the indexes, epochs and producer table, and
 * leaves the file to the writer: readers see it at once. It fails only when the log is damaged or
 * the writer is offline. The first append makes the log's content; before, a log is a few words.
 */
#include "storage/partition_log.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "io/file_whole.h"
#include "io/problems.h"
#include "io/random.h"
#include "protocol/control.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/log_aborted.h"
#include "storage/log_content.h"
#include "storage/bypass/log_places.h"
#include "storage/verify/gap_entries.h"
#include "storage/verify/segment_check.h"

struct log_settings log_settings_default(void)
{
    return (struct log_settings){
        .segment_bytes = 1073741824, .segment_ms = 604800000, .segment_index_bytes = 10485760,
        .index_interval_bytes = 4096, .retention_ms = 604800000, .retention_bytes = -1,
        .file_delete_delay_ms = 60000, .flush_messages = INT64_MAX, .flush_ms = INT64_MAX,
        .producer_expire_ms = 86400000, .producer_limit = PRODUCER_TABLE_MAX,
        .delete_retention_ms = 86400000, .max_compaction_lag_ms = INT64_MAX,
        .min_cleanable_ratio = 0.5, .delete_old = true};
}

/* Paths ------------------------------------------------------------------------------------- */

void log_directory_path(const struct log_identity *identity, char path[FILE_PATH_MAX])
{
    bool is_nested = identity->subdirectory != NULL;
    file_path_format(path, "%s/%s-%d%s%s", identity->data_path, identity->topic,
                     (int)identity->partition, is_nested ? "/" : "",
                     is_nested ? identity->subdirectory : "");
}

static const char *const suffixes[] = {
    [LOG_FILE_LOG] = "log", [LOG_FILE_INDEX] = "index", [LOG_FILE_TIME_INDEX] = "timeindex",
    [LOG_FILE_TXN_INDEX] = "txnindex", [LOG_FILE_SNAPSHOT] = "snapshot"};

const char *log_file_suffix(enum log_file_kind kind)
{
    return suffixes[kind];
}

void log_file_path(const char *directory, int64_t offset, enum log_file_kind kind,
    char path[FILE_PATH_MAX])
{
    assert(offset >= 0);
    file_path_format(path, "%s/%020" PRId64 ".%s", directory, offset, suffixes[kind]);
}

void log_content_path(const struct partition_log *log, int64_t offset, enum log_file_kind kind,
    char path[FILE_PATH_MAX])
{
    char directory[FILE_PATH_MAX];
    log_directory_path(&log->identity, directory);
    log_file_path(directory, offset, kind, path);
}

bool log_file_offset(const char *name, const char *suffix, int64_t *offset)
{
    char *end;
    if (name[0] < '0' || name[0] > '9') {
        return false;
    }
    long long value = strtoll(name, &end, 10);
    if (end != name + 20 || *end != '.' || strcmp(end + 1, suffix) != 0
        || value > INT64_MAX - INT32_MAX) {
        return false;
    }
    *offset = value;
    return true;
}

/* Segments and content ---------------------------------------------------------------------- */

struct log_segment *log_segment_new(int64_t base_offset, int64_t now_ms)
{
    struct log_segment *segment = memory_new_zero(1, sizeof *segment);
    segment->base_offset = base_offset;
    log_index_init(&segment->offsets, LOG_OFFSET_ENTRY_BYTES);
    log_index_init(&segment->times, LOG_TIME_ENTRY_BYTES);
    log_index_init(&segment->aborted, LOG_ABORTED_ENTRY_BYTES);
    segment->last_index_offset = -1;
    segment->first_timestamp = -1;
    segment->max_timestamp = -1;
    segment->last_time_entry = -1;
    segment->touched_ms = now_ms;
    segment->created_ms = now_ms;
    segment->jitter_random = -1;
    return segment;
}

void log_segment_free(struct log_shard *shard, struct log_segment *segment)
{
    log_handle_close(shard, &segment->log);
    log_index_free(shard, &segment->offsets);
    log_index_free(shard, &segment->times);
    log_index_free(shard, &segment->aborted);
    buffer_free(&segment->aborted_checksum.uncovered);
    segment_check_free(segment);
    free(segment);
}

struct log_index *log_segment_index(struct log_segment *segment, enum log_file_kind kind)
{
    assert(kind >= LOG_FILE_INDEX && kind < LOG_SEGMENT_FILES);
    return kind == LOG_FILE_INDEX ? &segment->offsets
        : kind == LOG_FILE_TIME_INDEX ? &segment->times : &segment->aborted;
}

struct log_content *log_content_of(struct partition_log *log)
{
    if (log->content == NULL) {
        struct log_content *content = memory_new_zero(1, sizeof *content);
        content->log = log;
        content->written_offset = log->next_offset;
        content->synced_offset = log->next_offset;
        content->unsynced_since_ms = -1;
        content->last_read_ms = -1;
        content->roll_snapshot_offset = -1;
        list_init(&content->waiters);
        list_init(&content->pins);
        for (size_t i = 0; i < LOG_SNAPSHOTS_KEPT; i++) {
            content->snapshots[i] = -1;
        }
        for (size_t i = 0; i < LOG_CURSORS; i++) {
            content->cursors[i].offset = -1;
        }
        log->content = content;
    }
    return log->content;
}

struct log_segment *log_content_add(struct log_content *content, int64_t base_offset,
    int64_t now_ms)
{
    assert(content->segment_count == 0 || log_active(content)->base_offset < base_offset);
    MEMORY_MAKE_ROOM(content->segments, content->segment_count, content->segment_capacity, 1);
    struct log_segment *segment = log_segment_new(base_offset, now_ms);
    content->segments[content->segment_count++] = segment;
    return segment;
}

bool log_may_have_gaps(const struct partition_log *log)
{
    return log->settings->compact || (log->content != NULL && log->content->has_gaps);
}

struct log_segment *log_active(const struct log_content *content)
{
    return content->segment_count == 0 ? NULL : content->segments[content->segment_count - 1];
}

size_t log_segment_at(const struct log_content *content, int64_t offset)
{
    size_t low =
        LOWER_BOUND(i, content->segment_count, content->segments[i]->base_offset <= offset);
    return low == 0 ? 0 : low - 1;
}

void log_count_bytes(struct partition_log *log, int64_t bytes)
{
    log->content->size_bytes += (uint64_t)bytes;
    log->shard->space.stored_bytes += (uint64_t)bytes;
}

void log_content_drop_segments(struct partition_log *log, size_t count)
{
    struct log_content *content = log->content;
    assert(count <= content->segment_count);
    for (size_t i = 0; i < count; i++) {
        assert(content->size_bytes >= content->segments[i]->size_bytes);
        log_count_bytes(log, -(int64_t)content->segments[i]->size_bytes);
        log_segment_free(log->shard, content->segments[i]);
    }
    content->segment_count -= count;
    if (content->segment_count == 0) {
        return;
    }
    memmove(content->segments, content->segments + count,
        content->segment_count * sizeof *content->segments);
}

void log_drop_tail(struct partition_log *log, size_t bytes)
{
    struct log_content *content = log->content;
    size_t gone = 0;
    while (gone < bytes && content->tail.written > 0) {
        gone += log_tail_drop(&content->tail);
    }
    assert(log->shard->tail_bytes >= gone);
    log->shard->tail_bytes -= gone;
    if (content->tail.count == 0 && list_contains(&content->tail_use)) {
        list_remove(&content->tail_use);
    }
}

void log_content_free(struct partition_log *log)
{
    struct log_content *content = log->content;
    if (content == NULL) {
        return;
    }
    log_write_orphan(log);
    log_places_free(log);
    cleaner_state_free(log);
    problems_release(log);
    log_end_waiters(log, STATUS_CLOSED);
    log->shard->tail_bytes -= content->tail.bytes;
    log->shard->unwritten_bytes -= content->unwritten_bytes;
    log_tail_free(&content->tail);
    log_content_drop_segments(log, content->segment_count);
    list_unlink(&content->dirty);
    list_unlink(&content->tail_use);
    list_unlink(&content->dropping);
    log_epochs_free(&content->epochs);
    buffer_free(&content->arrivals);
    buffer_free(&content->roll_snapshot);
    buffer_free(&content->unsaved_snapshot);
    memory_free(content->consumers);
    free(content->segments);
    free(content);
    log->content = NULL;
}

void partition_log_close(struct partition_log *log)
{
    log_content_free(log);
    producer_state_free(log->producers);
    free(log);
}

void partition_log_configure(struct partition_log *log, const struct log_settings *settings)
{
    log->settings = settings;
}

void partition_log_expect_readers(struct partition_log *log, bool expected)
{
    log->unread = !expected;
}

bool log_has_readers(const struct partition_log *log)
{
    const struct log_content *content = log->content;
    return !log->unread || (content->last_read_ms >= 0
        && log->shard->now_ms - content->last_read_ms < log->shard->settings.read_lately_ms);
}

/* Appending --------------------------------------------------------------------------------- */

static void note_times(struct log_segment *segment, uint64_t position,
    const struct batch_header *header)
{
    if (position == 0) {
        segment->first_timestamp = header->max_timestamp;
    }
    if (header->max_timestamp > segment->max_timestamp && header->record_count > 0) {
        segment->max_timestamp = header->max_timestamp;
        segment->max_timestamp_offset = batch_last_offset(header);
    }
}

static void add_time_entry(struct log_segment *segment)
{
    if (segment->max_timestamp > segment->last_time_entry) {
        log_index_add_time(&segment->times, (struct log_time_entry){segment->max_timestamp,
            (int32_t)(segment->max_timestamp_offset - segment->base_offset)});
        segment->last_time_entry = segment->max_timestamp;
    }
}

void log_segment_end_times(struct log_segment *segment)
{
    add_time_entry(segment);
}

/* Kafka's rule: a batch gets an entry when more than index.interval.bytes came since the last. */
static void note_indexes(struct log_segment *segment, int64_t interval_bytes, uint64_t position,
    const struct batch_header *header)
{
    int64_t relative = batch_last_offset(header) - segment->base_offset;
    if (segment->bytes_since_index > (uint64_t)interval_bytes
        && relative > segment->last_index_offset) {
        log_index_add_offset(&segment->offsets,
            (struct log_offset_entry){(int32_t)relative, (int32_t)position});
        segment->last_index_offset = relative;
        add_time_entry(segment);
        segment->bytes_since_index = 0;
    }
}

void log_segment_index_batch(struct log_segment *segment, int64_t interval_bytes,
    uint64_t position, const struct batch_header *header)
{
    assert(position <= INT32_MAX);
    note_times(segment, position, header);
    note_indexes(segment, interval_bytes, position, header);
    segment->bytes_since_index += batch_size_bytes(header);
}

void log_note_batch(struct partition_log *log, struct log_segment *segment, uint64_t position,
    const struct batch_header *header)
{
    struct log_content *content = log->content;
    if (log_may_have_gaps(log)) {
        gap_entries_index(segment, log->settings->index_interval_bytes, position, header);
    } else {
        log_segment_index_batch(segment, log->settings->index_interval_bytes, position, header);
    }
    content->last_batch = (struct last_batch){batch_last_offset(header) + 1, header->crc};
    if (log_epochs_note(&content->epochs, header->leader_epoch, header->base_offset)) {
        content->epochs_changed = true;
    }
    if (header->leader_epoch != partition_log_latest_epoch(log)
        && !batch_has_epoch(&content->epochs, header)) {
        content->has_unordered_epochs = true;
    }
}

/* The cleaner may have removed the marker's record, after all data of its transaction. */
static void note_marker(struct producer_state *producers, struct log_segment *segment,
    const struct batch_header *header, struct view batch)
{
    bool commit = true;
    struct producer_info before = {.coordinator_epoch = -1, .transaction_first_offset = -1};
    producer_state_find(producers, header->producer_id, &before);
    int32_t coordinator_epoch = before.coordinator_epoch;
    if (header->record_count > 0
        && batch_read_marker(batch, &commit, &coordinator_epoch) != STATUS_OK) {
        return;
    }
    int64_t offset = batch_last_offset(header);
    producer_state_end_transaction(producers, header->producer_id, header->producer_epoch,
        coordinator_epoch, offset, header->max_timestamp);
    if (commit || before.transaction_first_offset < 0
        || before.transaction_first_offset >= offset) {
        return;
    }
    int64_t open = producer_state_first_open_offset(producers);
    struct aborted_txn txn = {header->producer_id, before.transaction_first_offset, offset,
        open < 0 || open > offset ? offset + 1 : open};
    log_aborted_add(segment, &txn);
}

void log_note_producer(struct partition_log *log, struct log_segment *segment,
    const struct batch_header *header, struct view bytes)
{
    if (header->producer_id < 0 || header->producer_epoch < 0) {
        return;
    }
    struct producer_state *producers = partition_log_producers(log);
    log->content->producers_changed = true;
    if (batch_has(header, BATCH_CONTROL)) {
        note_marker(producers, segment, header, bytes);
        return;
    }
    if (header->base_sequence < 0 && !batch_has(header, BATCH_TRANSACTIONAL)) {
        return;
    }
    struct producer_batch batch = {.producer_id = header->producer_id,
        .epoch = header->producer_epoch, .base_sequence = header->base_sequence,
        .record_count = header->last_offset_delta + 1, .base_offset = header->base_offset,
        .last_offset = batch_last_offset(header), .timestamp_ms = header->max_timestamp,
        .is_transactional = batch_has(header, BATCH_TRANSACTIONAL)};
    producer_state_update(producers, &batch);
}

/* Whether segment.ms, less the jitter, has passed. As in Kafka, the age is measured in record
 * timestamps if the segment's first batch has one, else by the broker's clock. */
static bool is_too_old(const struct log_settings *settings, struct log_segment *segment,
    int64_t timestamp_ms, int64_t now_ms)
{
    int64_t max_age_ms = settings->segment_ms;
    if (settings->segment_jitter_ms > 0 && max_age_ms > 0) {
        if (segment->jitter_random < 0) {
            segment->jitter_random = (int64_t)random_below(INT64_MAX);
        }
        max_age_ms -= segment->jitter_random % settings->segment_jitter_ms;
    }
    if (segment->first_timestamp < 0) {
        return now_ms - segment->created_ms > max_age_ms;
    }
    return timestamp_ms >= 0 && timestamp_ms - segment->first_timestamp > max_age_ms;
}

/* The last slot of the time index is reserved for the entry that is added at the roll. */
static bool has_full_index(const struct log_settings *settings, const struct log_segment *segment)
{
    uint64_t max_bytes = (uint64_t)settings->segment_index_bytes;
    return (log_index_count(&segment->offsets) + 1) * LOG_OFFSET_ENTRY_BYTES > max_bytes
        || (log_index_count(&segment->times) + 2) * LOG_TIME_ENTRY_BYTES > max_bytes;
}

bool log_must_roll(const struct partition_log *log, uint64_t position,
    const struct batch_header *header, int64_t now_ms)
{
    const struct log_settings *settings = log->settings;
    struct log_segment *segment = log_active(log->content);
    uint64_t size = position + batch_size_bytes(header);
    return size > (uint64_t)settings->segment_bytes || size > INT32_MAX ||
           batch_last_offset(header) - segment->base_offset > INT32_MAX ||
           has_full_index(settings, segment) || segment->is_linked ||
           log_space_rolls_early(log, size) ||
           is_too_old(settings, segment, header->max_timestamp, now_ms);
}

/* Remembers the producers as they are at the start of a new segment; the writer saves them. */
static void snapshot_for_roll(struct partition_log *log, int64_t offset)
{
    struct log_content *content = log->content;
    if (log->producers == NULL || producer_state_count(log->producers) == 0) {
        return;
    }
    content->roll_snapshot.length = 0;
    producer_state_save(log->producers, INT64_MAX, &content->roll_snapshot);
    content->roll_snapshot_offset = offset;
}

struct log_segment *log_roll(struct partition_log *log, int64_t base_offset, int64_t now_ms)
{
    assert(base_offset >= log->next_offset && !log_places_are_planned(log->content->places));
    gap_entries_end(log_active(log->content), base_offset);
    log_segment_end_times(log_active(log->content));
    snapshot_for_roll(log, base_offset);
    return log_content_add(log->content, base_offset, now_ms);
}

/* The segment the batch goes into. A new one starts at the log end, not behind a compaction gap,
 * so that losing the batch or restarting changes neither end of the log. */
static struct log_segment *segment_for(struct partition_log *log,
    const struct batch_header *header, int64_t now_ms)
{
    struct log_content *content = log_content_of(log);
    struct log_segment *active = log_active(content);
    if (active == NULL) {
        active = log_content_add(content, log->next_offset, now_ms);
    } else if (active->size_bytes > 0 && log_must_roll(log, active->size_bytes, header, now_ms)) {
        active = log_roll(log, log->next_offset, now_ms);
    }
    bool overflows = batch_last_offset(header) - active->base_offset > INT32_MAX;
    return overflows ? log_roll(log, header->base_offset, now_ms) : active;
}

static void touch_tail(struct partition_log *log, int64_t now_ms)
{
    struct log_content *content = log->content;
    content->last_append_ms = now_ms;
    list_unlink(&content->tail_use);
    list_push_back(&log->shard->tails, &content->tail_use);
}

/* Counts what is not synced, and asks for a sync when flush.messages or flush.ms say so. */
static void note_unsynced(struct partition_log *log, const struct batch_header *header,
    int64_t now_ms)
{
    struct log_content *content = log->content;
    content->records_unsynced += header->last_offset_delta + 1;
    if (content->unsynced_since_ms < 0) {
        content->unsynced_since_ms = now_ms;
    }
}

enum status partition_log_append(struct partition_log *log, struct slice batch, int64_t now_ms)
{
    struct batch_header header;
    enum status status = partition_log_status(log);
    if (status != STATUS_OK) {
        return status;
    }
    status = batch_read_header(slice_view(batch), &header);
    if (status != STATUS_OK || batch_size_bytes(&header) != batch.length) {
        return STATUS_CORRUPT;
    }
    if (header.base_offset < log->next_offset) {
        return STATUS_OUT_OF_RANGE;
    }
    struct log_content *content = log_content_of(log);
    bool is_planned = log_places_are_planned(content->places);
    bool is_placed = false;
    struct log_segment *segment =
        is_planned ? log_active(content) : segment_for(log, &header, now_ms);
    if (is_planned && !log_places_append(log, &header, segment->size_bytes, &is_placed)) {
        return STATUS_CORRUPT;
    }
    content->has_gaps = content->has_gaps || header.base_offset > log->next_offset;
    uint64_t position = segment->size_bytes;
    log_tail_add(&content->tail, slice_view(batch), batch.block,
        (struct tail_batch){.base_offset = header.base_offset,
            .last_offset = batch_last_offset(&header), .segment = segment->base_offset,
            .position = position, .is_placed = is_placed});
    log->shard->tail_bytes += batch.length;
    log_note_batch(log, segment, position, &header);
    log_note_producer(log, segment, &header, slice_view(batch));
    segment->first_append_ms = position == 0 ? now_ms : segment->first_append_ms;
    segment->size_bytes += batch.length;
    segment->touched_ms = now_ms;
    log_count_bytes(log, (int64_t)batch.length);
    content->unwritten_bytes += batch.length;
    log->shard->unwritten_bytes += batch.length;
    log_space_note_append(log->shard, batch.length);
    log->next_offset = batch_last_offset(&header) + 1;
    note_unsynced(log, &header, now_ms);
    touch_tail(log, now_ms);
    log_mark_dirty(log, now_ms);
    return STATUS_OK;
}

/* Accessors --------------------------------------------------------------------------------- */

int64_t partition_log_start(const struct partition_log *log)
{
    return log->start_offset;
}

int64_t partition_log_end(const struct partition_log *log)
{
    return log->next_offset;
}

int64_t log_first_unstable(const struct partition_log *log)
{
    int64_t open = log->producers == NULL ? -1 : producer_state_first_open_offset(log->producers);
    return open < 0 || open > log->next_offset ? log->next_offset : open;
}

int64_t partition_log_last_stable(const struct partition_log *log)
{
    int64_t unstable = log_first_unstable(log);
    return unstable > log->start_offset ? unstable : log->start_offset;
}

uint64_t partition_log_size_bytes(const struct partition_log *log)
{
    return log->content == NULL ? 0 : log->content->size_bytes;
}

uint64_t partition_log_bytes_above(const struct partition_log *log, int64_t offset)
{
    const struct log_content *content = log->content;
    if (content == NULL || content->segment_count == 0) {
        return 0;
    }
    uint64_t bytes = content->size_bytes;
    for (size_t i = log_segment_at(content, offset) + 1; i > 0; i--) {
        bytes -= content->segments[i - 1]->size_bytes;
    }
    return bytes;
}

enum status partition_log_has_subdirectory(const struct partition_log *log, const char *name,
    bool *exists)
{
    char path[FILE_PATH_MAX];
    struct log_identity nested = log->identity;
    assert(name != NULL && nested.subdirectory == NULL);
    if (!log->has_subdirectories) {
        *exists = false;
        return STATUS_OK;
    }
    nested.subdirectory = name;
    log_directory_path(&nested, path);
    return file_exists(path, exists);
}

uint64_t partition_log_position(const struct partition_log *log)
{
    const struct log_segment *active = log->content == NULL ? NULL : log_active(log->content);
    return active == NULL ? 0 : active->size_bytes;
}

bool partition_log_may_have_gaps(const struct partition_log *log)
{
    return log_may_have_gaps(log);
}

size_t partition_log_segment_count(const struct partition_log *log)
{
    return log->content == NULL ? 0 : log->content->segment_count;
}

enum status partition_log_status(const struct partition_log *log)
{
    return log->status != STATUS_OK ? log->status : log_writer_status(log->shard->writer);
}

const struct log_epoch *partition_log_epochs(const struct partition_log *log, size_t *count)
{
    *count = log->content == NULL ? 0 : log->content->epochs.count;
    return *count == 0 ? NULL : log->content->epochs.entries;
}

int32_t partition_log_latest_epoch(const struct partition_log *log)
{
    size_t count;
    const struct log_epoch *epochs = partition_log_epochs(log, &count);
    return count == 0 ? -1 : epochs[count - 1].epoch;
}

int32_t partition_log_epoch_at(const struct partition_log *log, int64_t offset)
{
    return log->content == NULL ? -1 : log_epochs_at(&log->content->epochs, offset);
}

struct log_epoch_end partition_log_epoch_end(const struct partition_log *log, int32_t epoch)
{
    struct log_epochs none = {0};
    return log_epochs_end(log->content == NULL ? &none : &log->content->epochs, epoch,
        log->next_offset);
}

struct producer_state *partition_log_producers(struct partition_log *log)
{
    if (log->producers == NULL) {
        size_t limit = log->settings->producer_limit;
        log->producers = producer_state_new(limit == 0 ? PRODUCER_TABLE_MAX : limit);
        if (log->shard != NULL) {
            producer_state_set_pool(log->producers, &log->shard->producers);
        }
    }
    return log->producers;
}

int64_t partition_log_synced(const struct partition_log *log)
{
    return log->content == NULL ? log->next_offset : log->content->synced_offset;
}

struct log_segment_info partition_log_segment_info(const struct partition_log *log, size_t index)
{
    assert(index < partition_log_segment_count(log));
    const struct log_segment *segment = log->content->segments[index];
    return (struct log_segment_info){segment->base_offset, segment->touched_ms,
        segment->max_timestamp, segment->size_bytes};
}
