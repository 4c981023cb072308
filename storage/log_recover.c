/* One segment at a time, at open only. Reads may fail; everything else is one of the five cases. */
#include "storage/log_recover.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "protocol/crc32c.h"
#include "storage/flush/unsaved.h"
#include "storage/log_aborted.h"
#include "storage/bypass/log_places.h"
#include "storage/verify/gap_entries.h"
#include "storage/verify/header_check.h"
#include "storage/verify/log_checksums.h"
#include "storage/verify/open_check.h"

enum { INDEX_BYTES_MAX = 256 * 1024 * 1024, SEARCH_WINDOW_BYTES = 1024 * 1024 };

enum log_recover_case log_recover_judge(bool whole, int64_t expected, int64_t recovery_point,
    bool something_follows)
{
    if (whole) {
        return LOG_RECOVER_WHOLE;
    }
    if (expected < recovery_point) {
        return LOG_RECOVER_LOST;
    }
    if (recovery_point >= 0) {
        return LOG_RECOVER_UNSYNCED;
    }
    return something_follows ? LOG_RECOVER_CORRUPT : LOG_RECOVER_TORN;
}

/* Indexes ----------------------------------------------------------------------------------- */

/* The bytes of an index file; a missing one is empty. */
static enum status read_index(struct log_recover *recover, const struct log_segment *segment,
    enum log_file_kind kind, struct buffer *bytes)
{
    char path[FILE_PATH_MAX];
    log_content_path(recover->log, segment->base_offset, kind, path);
    enum status status = file_read_whole(path, INDEX_BYTES_MAX, bytes);
    return status == STATUS_NOT_FOUND || status == STATUS_LIMIT ? STATUS_OK : status;
}

/* Whether this offset entry repeats the previous one (gap_entries.h). A run of zeros does not. */
static bool is_repeated(const struct buffer *bytes, size_t number)
{
    if (number == 0 || (number + 1) * LOG_OFFSET_ENTRY_BYTES > bytes->length) {
        return false;
    }
    const uint8_t *entry = bytes->data + number * LOG_OFFSET_ENTRY_BYTES;
    return memcmp(entry - LOG_OFFSET_ENTRY_BYTES, entry, LOG_OFFSET_ENTRY_BYTES) == 0
        && (number == 1 || log_index_load_offset(entry).position > 0);
}

/* How many entries in front rise or repeat, and point below the recovery point into the file. */
static size_t good_offset_entries(const struct log_recover *recover,
    const struct log_segment *segment, const struct buffer *bytes)
{
    size_t good = 0;
    struct log_offset_entry last = {-1, -1};
    for (; (good + 1) * LOG_OFFSET_ENTRY_BYTES <= bytes->length; good++) {
        struct log_offset_entry entry =
            log_index_load_offset(bytes->data + good * LOG_OFFSET_ENTRY_BYTES);
        bool rises = entry.offset > last.offset && entry.position > last.position;
        if (!(rises || is_repeated(bytes, good))
            || (uint64_t)entry.position >= segment->size_bytes
            || segment->base_offset + entry.offset >= recover->recovery_point) {
            break;
        }
        last = entry;
    }
    return good;
}

static size_t good_time_entries(const struct log_segment *segment, const struct buffer *bytes)
{
    size_t good = 0;
    struct log_time_entry last = {-1, -1};
    for (; (good + 1) * LOG_TIME_ENTRY_BYTES <= bytes->length; good++) {
        struct log_time_entry entry =
            log_index_load_time(bytes->data + good * LOG_TIME_ENTRY_BYTES);
        if (entry.timestamp_ms <= last.timestamp_ms || entry.offset <= last.offset
            || entry.offset > segment->last_index_offset) {
            break;
        }
        last = entry;
    }
    return good;
}

static struct log_offset_entry offset_entry(const struct buffer *bytes, size_t number)
{
    return log_index_load_offset(bytes->data + number * LOG_OFFSET_ENTRY_BYTES);
}

/* Keeps the time entries up to the first `*good` offset entries. Where time entries are lost, so
 * that the max timestamp may be, the offset entries after the last one are given up too. */
static void load_times(struct log_segment *segment, const struct buffer *offsets,
    const struct buffer *times, size_t *good)
{
    segment->last_index_offset = *good == 0 ? -1 : offset_entry(offsets, *good - 1).offset;
    size_t count = good_time_entries(segment, times);
    struct log_time_entry last = {-1, -1};
    if (count > 0) {
        last = log_index_load_time(times->data + (count - 1) * LOG_TIME_ENTRY_BYTES);
        segment->max_timestamp_offset = segment->base_offset + last.offset;
    }
    segment->times.written_bytes = count * LOG_TIME_ENTRY_BYTES;
    segment->max_timestamp = last.timestamp_ms;
    segment->last_time_entry = last.timestamp_ms;
    bool has_lost = count == 0 || segment->times.written_bytes < times->length;
    while (has_lost && *good > 0
        && (count == 0 || (*good > 1 && offset_entry(offsets, *good - 2).offset >= last.offset))) {
        (*good)--;
    }
    *good += is_repeated(offsets, *good) ? 1 : 0; /* a pair stays whole */
    segment->last_index_offset = *good == 0 ? -1 : offset_entry(offsets, *good - 1).offset;
    segment->offsets.written_bytes = *good * LOG_OFFSET_ENTRY_BYTES;
}

/* Only committed batches get an index entry. The last entries may be ahead of the segment. */
static enum status raise_committed(struct log_recover *recover, struct log_segment *segment,
    const struct buffer *offsets)
{
    enum status status = STATUS_OK;
    for (size_t i = offsets->length / LOG_OFFSET_ENTRY_BYTES; i > 0 && status == STATUS_OK; i--) {
        struct log_offset_entry entry = offset_entry(offsets, i - 1);
        bool is_true = false;
        if (segment->base_offset + entry.offset < recover->committed) {
            break;
        }
        status = open_check_entry(recover->log, segment, entry, &is_true);
        recover->committed = is_true ? segment->base_offset + entry.offset + 1 : recover->committed;
    }
    return status;
}

/* Keeps what fits of both indexes; the rest of the files goes. `*start` is a position from which
 * headers must be read: that of an entry, at or below the offset the caller wants to read from. */
static enum status load_indexes(struct log_recover *recover, struct log_segment *segment,
    uint64_t *start)
{
    struct buffer offsets = {0};
    struct buffer times = {0};
    bool fits = true;
    *start = 0;
    enum status status = read_index(recover, segment, LOG_FILE_INDEX, &offsets);
    if (status == STATUS_OK) {
        status = read_index(recover, segment, LOG_FILE_TIME_INDEX, &times);
    }
    struct saved_indexes saved = {offsets.length, times.length};
    if (status == STATUS_OK && segment == log_active(recover->log->content)) {
        status = raise_committed(recover, segment, &offsets);
        saved = unsaved_complete_indexes(recover->given, segment->base_offset, &offsets, &times);
    }
    size_t good = status == STATUS_OK ? good_offset_entries(recover, segment, &offsets) : 0;
    load_times(segment, &offsets, &times, &good);
    unsaved_adopt_indexes(segment, saved, &offsets, &times);
    recover->adopted_bytes = segment->offsets.pending.length + segment->times.pending.length;
    size_t first = good;
    while (first > 0
        && segment->base_offset + offset_entry(&offsets, first - 1).offset > recover->scan_from) {
        first--;
    }
    if (good > 0) {
        status = open_check_entry(recover->log, segment, offset_entry(&offsets, good - 1), &fits);
    }
    if (status == STATUS_OK && fits && first > 0 && first < good) {
        status = open_check_entry(recover->log, segment, offset_entry(&offsets, first - 1), &fits);
    }
    if (status == STATUS_OK && fits && segment->times.pending.length == 0) { /* else it had a CRC */
        status = open_check_max_timestamp(recover->log, segment, &fits);
    }
    if (status == STATUS_OK && (!fits || good * LOG_OFFSET_ENTRY_BYTES < offsets.length)) {
        status = open_check_version(recover, segment);
    }
    if (status == STATUS_OK && !fits) {
        status = open_check_drop_indexes(recover->log, segment);
    } else if (first > 0) {
        *start = (uint64_t)offset_entry(&offsets, first - 1).position;
    }
    buffer_free(&offsets);
    buffer_free(&times);
    return status;
}

/* Cuts a file to a length unless it has it. A missing file stays missing. */
static enum status cut_file(struct log_recover *recover, const struct log_segment *segment,
    enum log_file_kind kind, uint64_t size_bytes)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    uint64_t now = 0;
    log_content_path(recover->log, segment->base_offset, kind, path);
    enum status status = file_open(path, FILE_WRITE, &file);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_size(file, &now);
    if (status == STATUS_OK && now != size_bytes) {
        status = file_truncate(file, size_bytes);
    }
    if (status == STATUS_OK && now != size_bytes) {
        status = file_sync(file);
    }
    file_unref(file);
    return status;
}

/* Batches ----------------------------------------------------------------------------------- */

/* Whether a good batch starts at the position (STATUS_OK); its first offset. STATUS_IO: it cannot
 * be read. */
static enum status check_good_batch(struct log_scan *scan, int64_t at_least, int64_t *offset)
{
    struct batch_header header;
    struct view bytes;
    enum status status = log_scan_header(scan, &header);
    if (status == STATUS_OK && (header.base_offset < at_least
        || header.base_offset - at_least > INT32_MAX)) {
        status = STATUS_INVALID;
    }
    if (status == STATUS_OK) {
        status = log_scan_batch(scan, &header, &bytes);
    }
    if (status == STATUS_OK) {
        status = batch_validate(bytes, &header);
    }
    if (status == STATUS_OK) {
        *offset = header.base_offset;
    }
    return status;
}

/* Looks for a good batch in a part of the file; STATUS_NOT_FOUND: there is none. */
static enum status find_in_window(struct file *file, uint64_t position, struct view window,
    uint64_t end, int64_t at_least, int64_t *offset)
{
    assert(window.length >= BATCH_HEADER_BYTES && position + window.length <= end);
    size_t last = window.length - BATCH_HEADER_BYTES;
    enum status status = STATUS_NOT_FOUND;
    for (size_t i = 0; i <= last && status != STATUS_OK && status != STATUS_IO; i++) {
        if (window.data[i + offsetof(struct batch_layout, magic)] != BATCH_MAGIC
            || (int64_t)load_be64(window.data + i) < at_least) {
            continue;
        }
        struct log_scan scan;
        log_scan_start(&scan, file, position + i, end);
        status = check_good_batch(&scan, at_least, offset);
        log_scan_free(&scan);
    }
    return status == STATUS_OK || status == STATUS_IO ? status : STATUS_NOT_FOUND;
}

/* Looks behind `position` for a good batch, at any byte: lengths cannot be trusted there. What
 * cannot be read may hold one. */
static enum status find_good_batch(struct file *file, uint64_t position, uint64_t end,
    int64_t at_least, int64_t *offset)
{
    uint8_t *window = memory_new(SEARCH_WINDOW_BYTES);
    enum status status = STATUS_NOT_FOUND;
    while (status == STATUS_NOT_FOUND && position + BATCH_HEADER_BYTES <= end) {
        size_t wanted = end - position < SEARCH_WINDOW_BYTES ? (size_t)(end - position)
                                                             : SEARCH_WINDOW_BYTES;
        size_t got = 0;
        enum status read = file_read(file, position, window, wanted, &got);
        if (read != STATUS_OK || got < BATCH_HEADER_BYTES) {
            status = read != STATUS_OK ? read : STATUS_NOT_FOUND;
            break;
        }
        status = find_in_window(file, position, (struct view){window, got}, end, at_least, offset);
        position += got - BATCH_HEADER_BYTES + 1;
    }
    free(window);
    return status;
}

/* Whether the batch's offsets, which no checksum covers, follow from those before it. Only a
 * compacted log has gaps. */
static bool offsets_fit(const struct log_recover *recover, const struct log_segment *segment,
    const struct batch_header *header)
{
    if (header->base_offset - segment->base_offset > INT32_MAX - header->last_offset_delta
        || header->base_offset < recover->expected
        || (header->base_offset < recover->recovery_point
            && batch_last_offset(header) >= recover->recovery_point)) {
        return false;
    }
    return log_may_have_gaps(recover->log) || !recover->expected_is_exact
        || header->base_offset == recover->expected;
}

/* One batch: its header is read. A control batch, or one above the recovery point, is checked
 * whole and returned in `bytes`. */
static enum status check_batch(struct log_recover *recover, struct log_segment *segment,
    struct log_scan *scan, struct batch_header *header, struct view *bytes)
{
    *bytes = VIEW_NULL;
    enum status status = open_check_skip(recover, segment, scan);
    status = status == STATUS_OK ? log_scan_header(scan, header) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (header->base_offset < segment->base_offset || !offsets_fit(recover, segment, header)
        || scan->position + batch_size_bytes(header) > INT32_MAX) {
        return STATUS_INVALID;
    }
    recover->has_other_batch =
        !log_checksums_match_last(recover->log, recover->given, segment, header);
    status =
        recover->has_other_batch ? STATUS_INVALID : header_check(recover, segment, scan, header);
    if (status != STATUS_OK
        || (header->base_offset < recover->recovery_point && !batch_has(header, BATCH_CONTROL))) {
        return status;
    }
    struct batch_header stored;
    status = log_scan_batch(scan, header, bytes);
    return status == STATUS_OK ? batch_validate(*bytes, &stored) : status;
}

static void take_batch(struct log_recover *recover, struct log_segment *segment, uint64_t position,
    const struct batch_header *header, struct view bytes)
{
    int64_t relative = batch_last_offset(header) - segment->base_offset;
    if (relative <= segment->last_index_offset) {
        segment->bytes_since_index = 0; /* it has its entry, or a later one has */
    }
    log_note_batch(recover->log, segment, position, header);
    if (header->base_offset >= recover->producers_from) {
        log_note_producer(recover->log, segment, header, bytes);
    }
    if (recover->log->producers != NULL) {
        producer_state_release_history(recover->log->producers, INT64_MAX);
    }
    recover->expected = batch_last_offset(header) + 1;
    recover->expected_is_exact = true;
    if (recover->expected == recover->recovery_point) {
        recover->log->content->last_synced = recover->log->content->last_batch;
    }
}

static void note_damage(struct log_recover *recover, const struct log_segment *segment,
    uint64_t position, int64_t resume_offset, const char *reason)
{
    struct log_damage *damage = &recover->log->content->damage;
    snprintf(damage->file, sizeof damage->file, "%020" PRId64 ".log", segment->base_offset);
    damage->position = position;
    damage->offset = recover->expected;
    damage->resume_offset = resume_offset;
    damage->reason = reason;
}

enum status log_recover_remove_files(const struct partition_log *log, int64_t base_offset)
{
    enum log_file_kind kinds[] = {LOG_FILE_LOG, LOG_FILE_INDEX, LOG_FILE_TIME_INDEX,
        LOG_FILE_TXN_INDEX};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        char path[FILE_PATH_MAX];
        log_content_path(log, base_offset, kinds[i], path);
        enum status status = file_remove(path);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    return STATUS_OK;
}

void log_recover_drop_after(struct partition_log *log, size_t keep)
{
    struct log_content *content = log->content;
    while (content->segment_count > keep) {
        struct log_segment *segment = content->segments[--content->segment_count];
        log_count_bytes(log, -(int64_t)segment->size_bytes);
        log_segment_free(log->shard, segment);
    }
}

/* A removal that a power cut undoes would be found among what comes after. */
enum status log_recover_remove_after(struct partition_log *log, size_t keep)
{
    char directory[FILE_PATH_MAX];
    log_directory_path(&log->identity, directory);
    if (log->content->segment_count <= keep) {
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    for (size_t i = log->content->segment_count; i > keep && status == STATUS_OK; i--) {
        status = log_recover_remove_files(log, log->content->segments[i - 1]->base_offset);
    }
    log_recover_drop_after(log, keep);
    return status == STATUS_OK ? file_sync_directory(directory) : status;
}

static enum status cut_tail(struct log_recover *recover, struct log_segment *segment,
    uint64_t position)
{
    const struct log_recovery *given = recover->given;
    if (segment->base_offset == given->placed_segment && position < given->placed_bytes) {
        log_places_of(recover->log)->has_kept_tail = true; /* until log_place_restored */
        return STATUS_OK;
    }
    /* The batches from `committed` on may well be valid. The journal has those that count. */
    log_at(recover->expected >= recover->committed ? LOG_INFO : LOG_WARN, "log",
             "Truncated a torn write in the log of %s-%d: %020" PRId64 ".log from "
             "%" PRIu64 " to %" PRIu64 " bytes. The log end offset is %" PRId64 ". This is normal "
             "after a crash.", recover->log->identity.topic, (int)recover->log->identity.partition,
             segment->base_offset, segment->size_bytes, position, recover->expected);
    return cut_file(recover, segment, LOG_FILE_LOG, position);
}

/* A crash leaves holes between placed batches. They are torn writes if the journal has them and all
 * that follows. */
static int64_t first_not_in_journal(const struct log_recover *recover)
{
    const struct log_recovery *given = recover->given;
    bool is_replayed = given->journal_end > recover->expected
        && given->journal_epochs->entries[0].start_offset <= recover->expected;
    return is_replayed ? given->journal_end : recover->expected;
}

/* The bytes at `position` are no batch: which case it is, and what follows from it. */
static enum status settle_end(struct log_recover *recover, struct log_segment *segment,
    struct file *file, uint64_t position, bool is_last, enum log_recover_case *result)
{
    int64_t resume = -1;
    bool whole = position == segment->size_bytes
        && !(is_last && recover->expected < recover->recovery_point);
    bool follows = !whole && recover->recovery_point < 0 && !is_last;
    bool is_uncommitted = is_last && recover->expected >= recover->committed;
    enum status status = STATUS_OK;
    if (!whole && recover->recovery_point < 0 && !is_uncommitted) {
        int64_t from = is_last ? first_not_in_journal(recover) : recover->expected;
        status = find_good_batch(file, position, segment->size_bytes, from, &resume);
        follows = follows || status == STATUS_OK;
    }
    if (status == STATUS_IO) {
        return status;
    }
    *result = log_recover_judge(whole, recover->expected, recover->recovery_point, follows);
    status = STATUS_OK;
    switch (*result) {
    case LOG_RECOVER_WHOLE:
        return STATUS_OK;
    case LOG_RECOVER_LOST:
        note_damage(recover, segment, position, -1,
            recover->has_other_batch ? "its checkpoint was written for another batch"
                                     : "the log ends before its checkpoint");
        break;
    case LOG_RECOVER_CORRUPT:
        note_damage(recover, segment, position, resume, "an invalid batch precedes valid ones");
        break;
    case LOG_RECOVER_UNSYNCED:
    case LOG_RECOVER_TORN:
        /* In the other order, a crash would leave a gap that looks like the cleaner's. */
        status = log_recover_remove_after(recover->log,
            log_segment_at(recover->log->content, segment->base_offset) + 1);
        status = status == STATUS_OK ? cut_tail(recover, segment, position) : status;
        break;
    }
    log_count_bytes(recover->log, -(int64_t)(segment->size_bytes - position));
    segment->size_bytes = position;
    return status;
}

static void note_unsynced(struct resync *resync, uint64_t position, struct view batch)
{
    resync->from = resync->checked_end == 0 ? position : resync->from;
    resync->checked_end = position + batch.length;
    resync->crc = crc32c_extend(resync->crc, batch);
}

/* Only the active segment can have failed pages: the next one is created after its last sync. A
 * tail that is kept for placed batches has such pages between them. */
static void plan_resync(struct log_content *content, const struct log_segment *segment,
    struct resync resync)
{
    bool has_kept_tail = content->places != NULL && content->places->has_kept_tail;
    if (resync.checked_end > 0 || has_kept_tail) {
        resync.from = resync.checked_end > 0 ? resync.from : segment->size_bytes;
        resync.to = has_kept_tail ? UINT64_MAX : resync.checked_end;
        content->resync = resync;
        content->resync_segment = segment->base_offset;
    }
}

static enum status scan_batches(struct log_recover *recover, struct log_segment *segment,
    uint64_t start, bool is_last, enum log_recover_case *result)
{
    struct file *file;
    struct log_scan scan;
    enum status status = log_segment_file(recover->log, segment, &file);
    if (status != STATUS_OK) {
        return status;
    }
    struct file *held = file_ref(file); /* other files may be opened meanwhile */
    log_scan_start(&scan, held, start, segment->size_bytes);
    recover->expected_is_exact = start == 0;
    if (start > 0 || recover->expected < segment->base_offset) {
        recover->expected = segment->base_offset;
    }
    struct batch_header header;
    struct view bytes;
    struct resync resync = {0};
    while ((status = check_batch(recover, segment, &scan, &header, &bytes)) == STATUS_OK
        && !(is_last && recover->expected >= recover->committed)) {
        if (header.base_offset >= recover->recovery_point) {
            note_unsynced(&resync, scan.position, bytes);
        }
        take_batch(recover, segment, scan.position, &header, bytes);
        log_scan_skip(&scan, &header);
    }
    bool has_other_magic = status == STATUS_UNSUPPORTED;
    if (status != STATUS_IO) {
        status = settle_end(recover, segment, held, scan.position, is_last, result);
    }
    if (status == STATUS_OK && (is_last || *result != LOG_RECOVER_WHOLE)) {
        plan_resync(recover->log->content, segment, resync);
    }
    /* A torn tail may have any byte there. */
    if (has_other_magic && status == STATUS_OK
        && (*result == LOG_RECOVER_LOST || *result == LOG_RECOVER_CORRUPT)) {
        log_error("log", "%s has a batch at position %" PRIu64 " whose magic is not supported; this"
            " build reads magic %d.", file_path(held), scan.position, BATCH_MAGIC);
    }
    log_scan_free(&scan);
    file_unref(held);
    return status;
}

/* The first batch's time, which segment.ms counts from. */
static enum status load_first_timestamp(struct log_recover *recover, struct log_segment *segment)
{
    struct file *file;
    struct log_scan scan;
    struct batch_header header;
    enum status status = log_segment_file(recover->log, segment, &file);
    if (status != STATUS_OK || segment->size_bytes == 0) {
        return status;
    }
    log_scan_start(&scan, file, 0, segment->size_bytes);
    status = log_scan_header(&scan, &header);
    if (status == STATUS_OK) {
        segment->first_timestamp = header.max_timestamp;
    }
    log_scan_free(&scan);
    return status == STATUS_IO ? status : STATUS_OK;
}

enum status log_recover_segment(struct log_recover *recover, struct log_segment *segment,
    enum log_recover_case *result)
{
    uint64_t start = 0;
    enum status status = load_indexes(recover, segment, &start);
    if (status == STATUS_OK) {
        status = load_first_timestamp(recover, segment);
    }
    if (status == STATUS_OK) {
        status = open_check_batches(recover, segment, start);
    }
    if (status == STATUS_OK) {
        bool is_last = segment == log_active(recover->log->content);
        status = scan_batches(recover, segment, start, is_last, result);
    }
    if (status == STATUS_OK) {
        status = cut_file(recover, segment, LOG_FILE_INDEX, segment->offsets.written_bytes);
    }
    if (status == STATUS_OK) {
        status = cut_file(recover, segment, LOG_FILE_TIME_INDEX, segment->times.written_bytes);
    }
    if (status == STATUS_OK && *result != LOG_RECOVER_LOST && *result != LOG_RECOVER_CORRUPT) {
        int64_t from = recover->producers_from;
        status = log_aborted_recover(recover->log, segment,
            from < recover->expected ? from : recover->expected);
    }
    segment->written_bytes = segment->size_bytes;
    segment->unverified_bytes = segment->size_bytes;
    segment->on_disk = true;
    return status;
}

static enum status save_index(struct log_recover *recover, const struct log_segment *segment,
    enum log_file_kind kind, struct log_index *index)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    if (index->pending.length == 0) {
        return STATUS_OK;
    }
    log_content_path(recover->log, segment->base_offset, kind, path);
    enum status status = log_handle_open(recover->log->shard, &index->handle, path,
        FILE_WRITE | FILE_CREATE, &file);
    if (status == STATUS_OK) {
        struct iovec part = {index->pending.data, index->pending.length};
        status = file_write(file, index->written_bytes, &part, 1);
    }
    if (status == STATUS_OK) {
        log_index_launch(index);
        log_index_landed(index);
    }
    return status == STATUS_NO_SPACE ? STATUS_OK : status; /* the entries stay in memory */
}

enum status log_recover_save_indexes(struct log_recover *recover, struct log_segment *segment)
{
    const struct log_content *content = recover->log->content;
    size_t next = log_segment_at(content, segment->base_offset) + 1;
    if (next < content->segment_count) {
        gap_entries_end(segment, content->segments[next]->base_offset);
    }
    log_segment_end_times(segment);
    enum status status = save_index(recover, segment, LOG_FILE_INDEX, &segment->offsets);
    if (status == STATUS_OK) {
        status = save_index(recover, segment, LOG_FILE_TIME_INDEX, &segment->times);
    }
    return status;
}

/* Trusted segments -------------------------------------------------------------------------- */

/* Whole entries in an index file; 0 when it is missing. */
static enum status index_bytes(struct log_recover *recover, const struct log_segment *segment,
    enum log_file_kind kind, struct log_index *index)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    uint64_t size = 0;
    log_content_path(recover->log, segment->base_offset, kind, path);
    enum status status = log_handle_open(recover->log->shard, &index->handle, path, FILE_WRITE,
        &file);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_size(file, &size);
    index->written_bytes = size - size % index->entry_bytes;
    return status;
}

static enum status read_summary(struct log_recover *recover, struct log_segment *segment)
{
    char path[FILE_PATH_MAX];
    struct log_time_entry last;
    enum status status = index_bytes(recover, segment, LOG_FILE_INDEX, &segment->offsets);
    if (status == STATUS_OK) {
        status = index_bytes(recover, segment, LOG_FILE_TIME_INDEX, &segment->times);
    }
    if (status == STATUS_OK && recover->log->settings->compact) {
        status = load_first_timestamp(recover, segment); /* for max.compaction.lag.ms */
    }
    log_content_path(recover->log, segment->base_offset, LOG_FILE_TIME_INDEX, path);
    if (status == STATUS_OK) {
        status = log_index_last_time(recover->log->shard, &segment->times, path, &last);
        if (status == STATUS_OK) {
            segment->max_timestamp = last.timestamp_ms;
            segment->max_timestamp_offset = segment->base_offset + last.offset;
            segment->last_time_entry = last.timestamp_ms;
        }
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return status;
}

enum status log_recover_trust(struct log_recover *recover, struct log_segment *segment)
{
    enum status status = segment->is_summarized ? STATUS_OK : read_summary(recover, segment);
    if (status == STATUS_OK && segment->has_aborted_file) {
        status = log_aborted_trust(recover->log, segment);
    }
    segment->written_bytes = segment->size_bytes;
    segment->synced_bytes = segment->size_bytes;
    segment->on_disk = true;
    segment->finished = true;
    return status;
}
