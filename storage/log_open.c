/* Opening a log: lists its directory, loads segments, epochs and producers, and reads again what
 * the checkpoint does not vouch for. A partition without a directory costs one look for it. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "io/clock.h"
#include "io/file_whole.h"
#include "storage/bypass/log_place.h"
#include "storage/bypass/log_places.h"
#include "storage/compaction/cleaned_segment.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/flush/unsaved.h"
#include "storage/log_content.h"
#include "storage/log_dir.h"
#include "storage/log_recover.h"
#include "storage/segment_summaries.h"
#include "storage/verify/log_checksums.h"
#include "storage/verify/open_check.h"
#include "storage/verify/small_files.h"

enum { SMALL_FILE_MAX = 64 * 1024 * 1024 };

/* Offsets named by files. */
struct offsets {
    int64_t *values;
    size_t count;
    size_t capacity;
};

/* What the directory holds. */
struct listing {
    char directory[FILE_PATH_MAX];
    struct offsets segments;
    struct offsets snapshots;
    struct offsets indexes;
    struct offsets txn_indexes;
    bool rebuilds_epochs;
    bool rebuilds_producers; /* from the first segment on, without a snapshot */
    bool has_metadata;
    bool has_gaps;
    bool has_placed;
    bool has_swap;
    bool has_cleaner_checkpoint;
    bool has_purge_offset;
    bool has_subdirectories;
    bool has_summaries;
};

static void add_offset(struct offsets *offsets, int64_t value)
{
    MEMORY_MAKE_ROOM(offsets->values, offsets->count, offsets->capacity, 4);
    offsets->values[offsets->count++] = value;
}

static int compare_offsets(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;
    return left < right ? -1 : left > right;
}

static void sort_offsets(struct offsets *offsets)
{
    sort_items(offsets->values, offsets->count, sizeof(int64_t), compare_offsets);
}

/* Whether a file could not be read for now, which says nothing about its content. */
static bool is_transient(enum status status)
{
    return status == STATUS_IO || status == STATUS_NO_FILES;
}

static bool ends_with(const char *name, const char *suffix)
{
    size_t length = strlen(name);
    size_t tail = strlen(suffix);
    return length > tail && strcmp(name + length - tail, suffix) == 0;
}

static void remove_in(const char *directory, const char *name)
{
    char path[FILE_PATH_MAX];
    file_path_format(path, "%s/%s", directory, name);
    enum status status = file_remove(path);
    (void)status; /* logged; what stays is looked at again at the next open */
}

static bool list_entry(void *context, const char *name, bool is_directory)
{
    struct listing *listing = context;
    int64_t offset;
    if (is_directory) {
        listing->has_subdirectories = true;
    } else if (ends_with(name, ".deleted") || ends_with(name, ".tmp")) {
        remove_in(listing->directory, name);
    } else if (log_file_offset(name, "log", &offset)) {
        add_offset(&listing->segments, offset);
    } else if (log_file_offset(name, "snapshot", &offset)) {
        add_offset(&listing->snapshots, offset);
    } else if (log_file_offset(name, "index", &offset)) {
        add_offset(&listing->indexes, offset);
    } else if (log_file_offset(name, "txnindex", &offset)) {
        add_offset(&listing->txn_indexes, offset);
    } else if (strcmp(name, "partition.metadata") == 0) {
        listing->has_metadata = true;
    } else if (strcmp(name, LOG_GAPS_NAME) == 0) {
        listing->has_gaps = true;
    } else if (strcmp(name, LOG_PLACED_NAME) == 0) {
        listing->has_placed = true;
    } else if (strcmp(name, CLEANER_CHECKPOINT_NAME) == 0) {
        listing->has_cleaner_checkpoint = true;
    } else if (strcmp(name, PURGE_OFFSET_NAME) == 0) {
        listing->has_purge_offset = true;
    } else if (strcmp(name, SEGMENT_SUMMARIES_NAME) == 0) {
        listing->has_summaries = true;
    } else if (ends_with(name, ".swap")) {
        listing->has_swap = true;
    }
    return true;
}

static void free_listing(struct listing *listing)
{
    free(listing->segments.values);
    free(listing->snapshots.values);
    free(listing->indexes.values);
    free(listing->txn_indexes.values);
}

/* The offsets must be sorted. */
static bool has_offset(const struct offsets *offsets, int64_t value)
{
    return offsets->count > 0
        && bsearch(&value, offsets->values, offsets->count, sizeof value, compare_offsets) != NULL;
}

/* A later segment with the same base offset must not inherit such a file. */
static enum status remove_stray_txn_indexes(const struct listing *listing)
{
    enum status status = STATUS_OK;
    for (size_t i = 0; i < listing->txn_indexes.count && status == STATUS_OK; i++) {
        char path[FILE_PATH_MAX];
        int64_t offset = listing->txn_indexes.values[i];
        if (!has_offset(&listing->segments, offset)) {
            log_file_path(listing->directory, offset, LOG_FILE_TXN_INDEX, path);
            status = file_remove(path);
            status = status == STATUS_OK ? file_sync_directory(listing->directory) : status;
        }
    }
    return status;
}

/* Producer snapshots ------------------------------------------------------------------------ */

static enum status load_snapshot_at(struct partition_log *log, const struct listing *listing,
    int64_t offset)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    log_file_path(listing->directory, offset, LOG_FILE_SNAPSHOT, path);
    enum status status = file_read_whole(path, SMALL_FILE_MAX, &bytes);
    bool is_unwritten = status == STATUS_OK && small_file_is_unwritten(buffer_view(&bytes));
    if (status == STATUS_OK) {
        status = producer_state_load(partition_log_producers(log), buffer_view(&bytes));
    }
    buffer_free(&bytes);
    if (is_unwritten) {
        log_debug("log", "%s was never synced; rebuilding the producer state from the log.", path);
    } else if (status == STATUS_UNSUPPORTED) {
        log_error("log", "%s has a version that is not supported; this build reads version 1. "
            "Rebuilding the producer state from the log.", path);
    } else if (status != STATUS_OK && !is_transient(status)) {
        log_warn("log", "The producer snapshot %s is corrupt; rebuilding the producer state from "
                 "the log.", path);
    }
    return status;
}

/* Whether the checkpoint's snapshot would be loaded if it were a file. */
static bool is_newest_unsaved(const struct partition_log *log, const struct listing *listing,
    const struct log_recovery *given)
{
    int64_t offset = unsaved_producers_offset(given);
    bool is_newest = offset >= listing->segments.values[0] && offset <= given->next_offset
        && offset >= log_cleaner_clean_offset(log);
    for (size_t i = 0; i < listing->snapshots.count; i++) {
        int64_t other = listing->snapshots.values[i];
        is_newest = is_newest && (other < offset || other > given->next_offset);
    }
    return is_newest;
}

/* Loads the newest good snapshot at or below the recovery point; where all are above it (the log
 * rolled since the checkpoint), the lowest of those: it knows what was before it, and all that it
 * knows is committed. `*found`: its offset; -1: none. */
static enum status load_snapshot(struct partition_log *log, const struct listing *listing,
    const struct log_recovery *given, bool *broken, int64_t *found)
{
    int64_t recovery_point = given->next_offset;
    const struct offsets *snapshots = &listing->snapshots;
    enum status status = STATUS_NOT_FOUND;
    size_t oldest = 0;
    *found = -1;
    if (listing->rebuilds_producers) {
        *broken = true;
        return STATUS_OK;
    }
    if (is_newest_unsaved(log, listing, given) && unsaved_load_producers(log, given) == STATUS_OK) {
        *found = unsaved_producers_offset(given);
        return STATUS_OK;
    }
    /* A replay from below the clean offset could miss a marker that was purged. */
    while (oldest < snapshots->count && snapshots->values[oldest] < log_cleaner_clean_offset(log)) {
        oldest++;
    }
    *broken = oldest > 0 && oldest == snapshots->count;
    for (size_t i = snapshots->count; i > oldest && *found < 0 && !is_transient(status); i--) {
        if (snapshots->values[i - 1] <= recovery_point) {
            status = load_snapshot_at(log, listing, snapshots->values[i - 1]);
            *found = status == STATUS_OK ? snapshots->values[i - 1] : -1;
            *broken = *broken || status != STATUS_OK;
        }
    }
    if (*found < 0 && !*broken && recovery_point >= 0 && snapshots->count > 0) {
        status = load_snapshot_at(log, listing, snapshots->values[oldest]);
        *found = status == STATUS_OK ? snapshots->values[oldest] : -1;
        *broken = status != STATUS_OK;
    }
    return is_transient(status) ? status : STATUS_OK;
}

/* Those below the first segment are from before the log began anew, with producers of then. */
static void remove_snapshots_below(struct listing *listing, int64_t first_offset)
{
    struct offsets *snapshots = &listing->snapshots;
    size_t below = 0;
    assert(first_offset >= 0);
    while (below < snapshots->count && snapshots->values[below] < first_offset) {
        char path[FILE_PATH_MAX];
        log_file_path(listing->directory, snapshots->values[below++], LOG_FILE_SNAPSHOT, path);
        enum status status = file_remove(path);
        (void)status; /* logged; looked at again at the next open */
    }
    snapshots->count -= below;
    for (size_t i = 0; below > 0 && i < snapshots->count; i++) {
        snapshots->values[i] = snapshots->values[i + below];
    }
}

/* Keeps the newest snapshots up to the end of the log and removes the others. One beyond the end
 * must be gone for good before other batches take its offsets; an old one may stay. */
static enum status keep_snapshots(struct partition_log *log, const struct listing *listing)
{
    size_t kept = 0;
    bool needs_sync = false;
    for (size_t i = listing->snapshots.count; i > 0; i--) {
        int64_t offset = listing->snapshots.values[i - 1];
        bool is_ahead = offset > log->next_offset;
        if (!is_ahead && kept < LOG_SNAPSHOTS_KEPT) {
            log->content->snapshots[kept++] = offset;
        } else {
            char path[FILE_PATH_MAX];
            log_file_path(listing->directory, offset, LOG_FILE_SNAPSHOT, path);
            enum status status = file_remove(path);
            if (is_ahead && status != STATUS_OK && status != STATUS_NOT_FOUND) {
                return status;
            }
            needs_sync |= is_ahead;
        }
    }
    return needs_sync ? file_sync_directory(listing->directory) : STATUS_OK;
}

/* Segments ---------------------------------------------------------------------------------- */

/* Makes the segments, with their sizes. */
static enum status load_segments(struct partition_log *log, const struct listing *listing,
    int64_t now_ms)
{
    for (size_t i = 0; i < listing->segments.count; i++) {
        char path[FILE_PATH_MAX];
        log_file_path(listing->directory, listing->segments.values[i], LOG_FILE_LOG, path);
        struct log_segment *segment = log_content_add(log->content,
            listing->segments.values[i], now_ms);
        struct file_facts facts;
        enum status status = file_stat(path, &facts);
        if (status != STATUS_OK) {
            return status;
        }
        segment->size_bytes = facts.size_bytes;
        segment->touched_ms = facts.modified_ms;
        segment->written_bytes = segment->size_bytes;
        segment->unverified_bytes = segment->size_bytes;
        segment->has_aborted_file = has_offset(&listing->txn_indexes, segment->base_offset);
        log_count_bytes(log, (int64_t)segment->size_bytes);
    }
    return STATUS_OK;
}

/* Whether the segments end with the empty one that a log makes which starts anew, and those before
 * it, with all that is vouched for, did not go any more. */
static bool is_begun_restart(const struct log_recover *recover, size_t number)
{
    const struct log_content *content = recover->log->content;
    return number + 2 == content->segment_count && log_active(content)->size_bytes == 0
        && log_active(content)->base_offset > recover->expected
        && recover->expected >= recover->recovery_point && !log_may_have_gaps(recover->log);
}

/* Offsets between segments that no file has: a file is missing. Compacted logs have such gaps. */
static bool note_gap(struct log_recover *recover, size_t number, int64_t end_offset)
{
    struct log_content *content = recover->log->content;
    if (number + 1 >= content->segment_count || log_may_have_gaps(recover->log)
        || content->segments[number + 1]->base_offset == end_offset) {
        return false;
    }
    struct log_damage *damage = &content->damage;
    snprintf(damage->file, sizeof damage->file, "%020" PRId64 ".log", end_offset);
    damage->position = 0;
    damage->offset = end_offset;
    damage->resume_offset = content->segments[number + 1]->base_offset;
    damage->reason = "offsets are missing between two segments";
    recover->expected = end_offset;
    return true;
}

/* A segment below everything that must be read again. */
static enum status trust_segment(struct log_recover *recover, size_t number, bool *damaged)
{
    struct log_segment *segment = recover->log->content->segments[number];
    uint64_t interval = (uint64_t)recover->log->settings->index_interval_bytes;
    bool is_consistent = false;
    enum status status = log_recover_trust(recover, segment);
    if (segment->is_summarized) {
        recover->expected = recover->log->content->segments[number + 1]->base_offset;
        return status;
    }
    if (status == STATUS_OK) {
        status = open_check_end(recover->log, segment, &recover->expected, &is_consistent);
    }
    bool has_lost_index =
        (log_index_count(&segment->offsets) == 0 && segment->size_bytes > 2 * interval)
        || (log_index_count(&segment->times) == 0 && segment->size_bytes > 0);
    if (status != STATUS_OK || (is_consistent && !has_lost_index)) {
        return status;
    }
    enum log_recover_case result = LOG_RECOVER_WHOLE;
    recover->expected = segment->base_offset;
    status = open_check_version(recover, segment);
    if (status == STATUS_OK && !is_consistent) {
        status = open_check_drop_indexes(recover->log, segment);
    }
    status = status == STATUS_OK ? log_recover_segment(recover, segment, &result) : status;
    status = status == STATUS_OK ? log_recover_save_indexes(recover, segment) : status;
    segment->finished = true;
    *damaged = status == STATUS_OK && result != LOG_RECOVER_WHOLE;
    return status;
}

static enum status recover_segments(struct log_recover *recover, bool has_summaries)
{
    struct log_content *content = recover->log->content;
    size_t first_read = log_segment_at(content, recover->scan_from);
    if (has_summaries) {
        /* The replay goes on from the exact end of the segment before it, so that one is read. */
        segment_summaries_load(recover->log, first_read > 0 ? first_read - 1 : 0);
    }
    for (size_t i = 0; i < content->segment_count; i++) {
        struct log_segment *segment = content->segments[i];
        enum log_recover_case result = LOG_RECOVER_WHOLE;
        enum status status;
        bool damaged = false;
        if (i < first_read) {
            status = trust_segment(recover, i, &damaged);
            result = damaged ? LOG_RECOVER_LOST : result;
        } else {
            status = log_recover_segment(recover, segment, &result);
            if (status == STATUS_OK && segment != log_active(content)
                && result == LOG_RECOVER_WHOLE) {
                status = log_recover_save_indexes(recover, segment);
            }
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (result != LOG_RECOVER_WHOLE) {
            log_recover_drop_after(recover->log, i + 1);
            return STATUS_OK;
        }
        if (is_begun_restart(recover, i)) {
            return log_recover_remove_after(recover->log, i + 1);
        }
        if (note_gap(recover, i, recover->expected)) {
            log_recover_drop_after(recover->log, i + 1);
            return STATUS_OK;
        }
    }
    return STATUS_OK;
}

/* Another broker may have the file, after `ottla export-kafka`. Placed batches keep their
 * positions, and an export links no file that has any. */
static enum status note_hard_link(struct partition_log *log)
{
    struct log_segment *active = log_active(log->content);
    const struct log_places *places = log->content->places;
    struct file *file;
    uint64_t count = 1;
    if (active->size_bytes == 0 || (places != NULL && places->has_kept_tail)) {
        return STATUS_OK;
    }
    enum status status = log_segment_file(log, active, &file);
    status = status == STATUS_OK ? file_link_count(file, &count) : status;
    active->is_linked = count > 1;
    return status;
}

/* The log as a whole ------------------------------------------------------------------------ */

/* Checkpoints and producer snapshots cover only committed batches. */
static int64_t known_committed(const struct log_recovery *given, const struct listing *listing)
{
    const struct offsets *snapshots = &listing->snapshots;
    int64_t snapshot = snapshots->count > 0 ? snapshots->values[snapshots->count - 1] : -1;
    if (!listing->has_placed || given->is_only_copy) {
        return INT64_MAX;
    }
    return snapshot > given->next_offset ? snapshot : given->next_offset;
}

/* From where headers must be read again, by what else is there to start from. */
static enum status plan(struct log_recover *recover, struct listing *listing)
{
    struct partition_log *log = recover->log;
    bool broken = false;
    int64_t first = log->content->segment_count == 0 ? 0 : log->content->segments[0]->base_offset;
    bool epochs = false;
    int64_t snapshot = -1;
    enum status status = leader_epochs_load(log, listing->directory, recover->given, &epochs);
    if (status == STATUS_OK) {
        status = load_snapshot(log, listing, recover->given, &broken, &snapshot);
    }
    if (status != STATUS_OK) {
        return status;
    }
    recover->scan_from = recover->recovery_point < 0 ? first : recover->recovery_point;
    recover->producers_from = recover->scan_from;
    if (snapshot >= 0 || broken) {
        recover->producers_from = broken && snapshot < 0 ? first : snapshot;
        recover->scan_from = recover->producers_from < recover->scan_from ? recover->producers_from
                                                                          : recover->scan_from;
    }
    recover->scan_from = epochs ? recover->scan_from : first;
    listing->rebuilds_epochs = !epochs && recover->given->checksums.length > 0;
    recover->has_true_epochs = epochs && recover->given->checksums.length > 0;
    for (size_t i = 0; i < log->content->epochs.count; i++) {
        const struct log_epoch *entry = &log->content->epochs.entries[i];
        log_epochs_note(&recover->listed_epochs, entry->epoch, entry->start_offset);
    }
    log_epochs_cut_back(&log->content->epochs,
        recover->has_true_epochs ? recover->recovery_point : recover->scan_from);
    return STATUS_OK;
}

static void report_damage(const struct partition_log *log)
{
    const struct log_damage *damage = &log->content->damage;
    log_error("log", "The log of %s-%d is corrupt in %s at position %" PRIu64 ", offset "
              "%" PRId64 ": %s. The file is left as it is, and records from that offset on are not "
              "served.", log->identity.topic, (int)log->identity.partition, damage->file,
              damage->position, damage->offset, damage->reason);
}

/* Offsets, sync state and what the first job has to do, from what was found. */
static void settle(struct log_recover *recover, const struct log_recovery *given)
{
    struct partition_log *log = recover->log;
    struct log_content *content = log->content;
    log->next_offset = recover->expected;
    int64_t first = content->segment_count == 0 ? log->next_offset
                                                : content->segments[0]->base_offset;
    log->start_offset = given->log_start > first ? given->log_start : first;
    if (log->start_offset > log->next_offset) {
        log->start_offset = log->next_offset;
    }
    content->written_offset = log->next_offset;
    content->synced_offset = recover->recovery_point < first ? first : recover->recovery_point;
    if (content->synced_offset > log->next_offset) {
        content->synced_offset = log->next_offset;
    }
    log_epochs_cut_back(&content->epochs, log->next_offset);
    if (log_epochs_cut_front(&content->epochs, log->start_offset)) {
        content->epochs_changed = true;
    }
    content->directory_made = true;
    /* What a process before this one made, and nobody vouches for. */
    content->names_unsynced = content->synced_offset < log->next_offset;
    content->producers_changed = log->producers != NULL
        && content->synced_offset < log->next_offset;
    if (content->damage.file[0] != '\0') {
        log->status = STATUS_CORRUPT;
        report_damage(log);
    }
}

/* A log whose directory holds no segment: it starts where the checkpoint says. */
static void settle_empty(struct log_recover *recover, const struct log_recovery *given)
{
    struct partition_log *log = recover->log;
    int64_t start = given->log_start > 0 ? given->log_start : 0;
    log->start_offset = start;
    log->next_offset = start;
    if (given->next_offset <= start) {
        if (start > 0) {
            log_content_of(log);
            log_content_add(log->content, start, clock_wall_ms());
        }
        return;
    }
    struct log_damage *damage = &log_content_of(log)->damage;
    snprintf(damage->file, sizeof damage->file, "%020" PRId64 ".log", start);
    damage->offset = start;
    damage->resume_offset = -1;
    damage->reason = "all segments that the checkpoint covers are missing";
    log->status = STATUS_CORRUPT;
    report_damage(log);
}

/* What was read may not be on the disk. Index entries that were made again need a sync, unless a
 * checkpoint will ask for one. */
static void plan_write(const struct log_recover *recover)
{
    struct log_content *content = recover->log->content;
    const struct log_segment *active = log_active(content);
    bool is_synced = content->synced_offset == recover->log->next_offset;
    content->sync_wanted = is_synced
        && active->offsets.pending.length + active->times.pending.length > recover->adopted_bytes;
    if (!is_synced || content->sync_wanted) {
        log_mark_dirty(recover->log, recover->log->shard->now_ms);
    }
}

/* Takes the place of the snapshots that were of no use, before they are removed. */
static enum status save_rebuilt_producers(struct partition_log *log, struct listing *listing)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    producer_state_save(partition_log_producers(log), INT64_MAX, &bytes);
    log_file_path(listing->directory, log->next_offset, LOG_FILE_SNAPSHOT, path);
    enum status status = file_replace(path, buffer_view(&bytes), true);
    buffer_free(&bytes);
    if (status == STATUS_OK && !has_offset(&listing->snapshots, log->next_offset)) {
        add_offset(&listing->snapshots, log->next_offset);
        sort_offsets(&listing->snapshots);
    }
    return status;
}

static enum status remove_cleaner_checkpoint(const struct listing *listing)
{
    char path[FILE_PATH_MAX];
    snprintf(path, sizeof path, "%.4000s/" CLEANER_CHECKPOINT_NAME, listing->directory);
    enum status status = listing->has_cleaner_checkpoint ? file_remove(path) : STATUS_NOT_FOUND;
    status = status == STATUS_OK ? file_sync_directory(listing->directory) : status;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* As in Kafka, deleting a segment's index files rebuilds all of them, the .txnindex included. */
static bool has_lost_indexes(const struct listing *listing, int64_t recovery_point)
{
    bool has_lost = false;
    bool may_have_producers = listing->snapshots.count > 0 || listing->indexes.count == 0;
    for (size_t i = 0; i < listing->segments.count && may_have_producers; i++) {
        int64_t base_offset = listing->segments.values[i];
        has_lost |= base_offset < recovery_point && !has_offset(&listing->indexes, base_offset);
    }
    return has_lost;
}

/* Without the clean offset, no snapshot is known to be above it. */
static enum status load_cleaner_checkpoint(struct partition_log *log, struct listing *listing)
{
    enum status status = listing->has_cleaner_checkpoint ? cleaner_state_load(log) : STATUS_OK;
    listing->rebuilds_producers = listing->rebuilds_producers || status == STATUS_CORRUPT;
    status = status == STATUS_CORRUPT ? STATUS_OK : status;
    return status == STATUS_OK && listing->has_purge_offset ? cleaner_state_load_allowed(log)
                                                            : status;
}

/* STATUS_OUT_OF_RANGE: the producer snapshot or the cleaner checkpoint is ahead of the log; nothing
 * else is wrong. */
static enum status load(struct partition_log *log, const struct log_recovery *given,
    struct listing *listing)
{
    struct log_recover recover = {.log = log, .recovery_point = given->next_offset,
        .expected = -1, .committed = known_committed(given, listing), .given = given};
    if (listing->segments.count == 0) {
        settle_empty(&recover, given);
        if (log->content != NULL) {
            log->content->directory_made = listing->has_metadata;
        }
        return remove_cleaner_checkpoint(listing);
    }
    remove_snapshots_below(listing, listing->segments.values[0]);
    log_content_of(log);
    log->content->metadata_durable = listing->has_metadata;
    log->content->has_gaps = listing->has_gaps;
    log->content->gaps_noted = listing->has_gaps;
    enum status status = load_segments(log, listing, clock_wall_ms());
    listing->rebuilds_producers |= has_lost_indexes(listing, given->next_offset);
    status = status == STATUS_OK ? load_cleaner_checkpoint(log, listing) : status;
    if (status == STATUS_OK) {
        status = log_checksums_match_aborted(log, given, &listing->rebuilds_producers);
    }
    status = status == STATUS_OK ? plan(&recover, listing) : status;
    if (status == STATUS_OK) {
        status = recover_segments(&recover, listing->has_summaries);
    }
    status = status == STATUS_OK ? note_hard_link(log) : status;
    log_epochs_free(&recover.listed_epochs);
    if (status != STATUS_OK) {
        return status;
    }
    settle(&recover, given);
    if (log->status != STATUS_OK) {
        return STATUS_OK;
    }
    if (log_cleaner_clean_offset(log) > log_active(log->content)->base_offset) {
        status = remove_cleaner_checkpoint(listing); /* the log was truncated */
        return status == STATUS_OK ? STATUS_OUT_OF_RANGE : status;
    }
    if (recover.producers_from > log->next_offset) {
        return STATUS_OUT_OF_RANGE;
    }
    if (listing->rebuilds_producers) {
        status = save_rebuilt_producers(log, listing);
    }
    if (listing->rebuilds_epochs) {
        leader_epochs_save(log, listing->directory);
    }
    status = status == STATUS_OK ? log_checksums_load(log) : status;
    if (status == STATUS_OK) {
        status = keep_snapshots(log, listing);
    }
    if (status == STATUS_OK) {
        plan_write(&recover);
    }
    return status;
}

static void unload(struct partition_log *log)
{
    log_content_free(log);
    producer_state_free(log->producers);
    log->producers = NULL;
    log->status = STATUS_OK;
}

static enum status try_load(struct partition_log *log, const struct log_recovery *given,
    bool rebuilds_producers)
{
    struct listing listing = {.rebuilds_producers = rebuilds_producers};
    log_directory_path(&log->identity, listing.directory);
    enum status status = file_list_if_present(listing.directory, list_entry, &listing);
    if (status == STATUS_OK && listing.has_swap) {
        status = cleaned_segment_recover(listing.directory);
        listing.segments.count = 0;
        listing.snapshots.count = 0;
        listing.indexes.count = 0;
        listing.txn_indexes.count = 0;
        status = status == STATUS_OK ? file_list(listing.directory, list_entry, &listing) : status;
    }
    log->has_subdirectories = listing.has_subdirectories;
    sort_offsets(&listing.segments);
    sort_offsets(&listing.snapshots);
    sort_offsets(&listing.indexes);
    sort_offsets(&listing.txn_indexes);
    if (status == STATUS_OK && listing.has_metadata) {
        status = partition_metadata_check(log, listing.directory, &listing.has_metadata);
    }
    if (status == STATUS_OK && given->needs_topic_id && !listing.has_metadata &&
        listing.segments.count > 0) {
        status = STATUS_INVALID;
    }
    if (status == STATUS_OK) {
        status = remove_stray_txn_indexes(&listing);
    }
    if (status == STATUS_OK) {
        status = load(log, given, &listing);
    }
    free_listing(&listing);
    return status;
}

/* Batches that are applied again on top of a snapshot that already has them would reopen or end
 * the wrong transactions, so a snapshot beyond the log end is not used. */
static enum status list_and_load(struct partition_log *log, const struct log_recovery *given)
{
    enum status status = try_load(log, given, false);
    while (status == STATUS_OUT_OF_RANGE) {
        unload(log);
        status = try_load(log, given, true);
    }
    if (status == STATUS_OK && log->producers != NULL) {
        producer_state_recovered(log->producers, clock_wall_ms());
    }
    return status;
}

enum status partition_log_open(struct log_shard *shard, const struct log_identity *identity,
    const struct log_settings *settings, const struct log_recovery *recovery,
    struct partition_log **result, struct log_damage *damage)
{
    struct partition_log *log = memory_new_zero(1, sizeof *log);
    log->shard = shard;
    log->identity = *identity;
    log->settings = settings;
    *damage = (struct log_damage){.offset = -1, .resume_offset = -1};
    *result = NULL;
    enum status status = list_and_load(log, recovery);
    if (status != STATUS_OK) {
        partition_log_close(log);
        return status;
    }
    if (log->content != NULL && log->content->damage.file[0] != '\0') {
        *damage = log->content->damage;
        shard->stats.corruptions++;
    }
    *result = log;
    return STATUS_OK;
}

enum status partition_log_cut_damage(struct partition_log *log)
{
    struct log_content *content = log->content;
    if (content == NULL || content->damage.file[0] == '\0') {
        return STATUS_OK;
    }
    struct log_recovery recovery = {content->damage.offset, log->start_offset};
    struct listing listing = {0};
    log_directory_path(&log->identity, listing.directory);
    enum status status = file_list_if_present(listing.directory, list_entry, &listing);
    log_warn("log", "Truncating the corrupt log of %s-%d to offset %" PRId64 ", to restore the "
             "rest from the journal or the leader.", log->identity.topic,
             (int)log->identity.partition, recovery.next_offset);
    for (size_t i = 0; i < listing.segments.count && status == STATUS_OK; i++) {
        if (listing.segments.values[i] >= recovery.next_offset) {
            status = log_recover_remove_files(log, listing.segments.values[i]);
        }
    }
    free_listing(&listing);
    if (status == STATUS_OK) {
        unload(log);
        recovery.next_offset = recovery.next_offset > recovery.log_start ? recovery.next_offset
                                                                         : recovery.log_start;
        status = list_and_load(log, &recovery);
    }
    return status;
}
