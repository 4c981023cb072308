/* The inside of a partition log, shared by the files that implement it and nobody else:
 * partition_log.c (append, accessors), log_open.c (recovery), log_write.c (jobs of the writer),
 * log_read.c, log_time.c (lookup by timestamp), log_clean.c (retention and deletion).
 */
#ifndef OTTLA_STORAGE_LOG_CONTENT_H
#define OTTLA_STORAGE_LOG_CONTENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "io/file_whole.h"
#include "protocol/records.h"
#include "storage/flush/resync.h"
#include "storage/log_epochs.h"
#include "storage/log_index.h"
#include "storage/log_scan.h"
#include "storage/log_shard.h"
#include "storage/log_tail.h"
#include "storage/partition_log.h"

/* Of a segment's .txnindex; see storage/verify/log_checksums.h. */
struct aborted_checksum {
    uint64_t length_bytes;     /* of the entries that the CRC covers */
    struct buffer uncovered;   /* the entries after those */
    uint32_t crc;
    bool is_unverified;        /* the file has left the page cache since it was last compared */
    bool is_corrupt;
};

/* Identifies the batch with which a log ends at that offset. Zero: it is not known. */
struct last_batch {
    int64_t end_offset;
    uint32_t crc;
};

struct log_segment {
    int64_t base_offset;
    uint64_t size_bytes;       /* with what is not in the file yet */
    uint64_t written_bytes;    /* in the file */
    uint64_t synced_bytes;     /* on the disk */
    uint64_t placed_unsynced;  /* past synced_bytes, but durable since they were placed */
    uint64_t dirty_bytes;      /* at the file's end, whose writeback has not been started */
    uint64_t unverified_bytes; /* the bytes after these were written by this process */
    struct segment_check *check; /* storage/verify/segment_check.h; null until it is needed */
    struct aborted_checksum aborted_checksum;
    struct log_handle log;
    struct log_index offsets;
    struct log_index times;
    struct log_index aborted;  /* see log_aborted.h */
    int64_t aborted_below;     /* no abort marker of this segment is at or above this offset */
    bool has_aborted_file;
    bool is_aborted_unsynced;  /* entries were written since the file's last sync */
    uint64_t bytes_since_index;
    int64_t last_index_offset; /* relative, of the last offset entry; -1 without one */
    int64_t first_timestamp;   /* of its first batch, for segment.ms; negative: none */
    int64_t created_ms;        /* or opened; segment.ms counts from here without first_timestamp */
    int64_t first_append_ms;   /* 0 if an earlier process or the cleaner wrote its first batch */
    int64_t jitter_random;     /* drawn once for segment.jitter.ms; -1: not yet */
    int64_t max_timestamp;     /* -1 when no record has one */
    int64_t max_timestamp_offset; /* last offset of the first batch that has it */
    int64_t last_time_entry;   /* timestamp of the last time entry; -1 without one */
    int64_t touched_ms;        /* last append (file mtime); stands in for a missing timestamp */
    bool on_disk;              /* its files exist */
    bool is_in_move;           /* a move has seen it, and no repair has changed it since */
    bool is_linked;            /* it had another hard link at the open, so it takes no more */
    bool is_summarized;        /* storage/segment_summaries.h */
    bool finished;             /* it takes no more, and is written and synced */
};

/* Where a sequential reader will go on. */
struct log_cursor {
    int64_t offset;            /* base offset of the batch at the position; -1: unused */
    int64_t segment;           /* base offset */
    uint64_t position;
};

/* An empty file in the directory of a log that has, or had, gaps between its batches. */
#define LOG_GAPS_NAME "gaps"

enum { LOG_CURSORS = 4, LOG_SNAPSHOTS_KEPT = 2 };

struct log_write;

struct log_waiter {
    struct list_link link;
    int64_t target_offset;
    void (*done)(void *context, enum status status, int64_t synced_offset);
    void *context;
};

/* What a log needs from its first append on. */
struct log_content {
    struct log_segment **segments; /* by rising base offset; the last one is active */
    size_t segment_count;
    size_t segment_capacity;
    size_t summary_entries;    /* in the file of storage/segment_summaries.h */
    struct log_tail tail;
    struct buffer arrivals;    /* storage/arrivals.h */
    struct log_epochs epochs;
    bool epochs_changed;       /* the file does not have them yet */
    bool has_unordered_epochs; /* a batch's epoch is below an earlier one's, so `epochs` lacks it */
    bool has_had_corruption;   /* some segment may have a corrupt range */
    uint64_t size_bytes;
    uint64_t unwritten_bytes;
    int64_t written_offset;    /* batches below are in files */
    int64_t synced_offset;     /* and below this on the disk */
    struct last_batch last_batch; /* either one is void unless it ends where its log does */
    struct last_batch last_synced;
    int64_t held_from;         /* if is_held: cache/log_cache.h */
    int64_t records_unsynced;
    int64_t unsynced_since_ms; /* -1: nothing */
    struct log_write *flying;  /* the job in flight */
    struct resync resync;      /* of the segment that recovery found active, for its first job */
    int64_t resync_segment;    /* base offset */
    struct list waiters;       /* flushes */
    struct partition_log *log; /* the owner, found from the lists */
    struct list_link dirty;
    int64_t dirty_since_ms;
    struct list_link dropping; /* while segments below its start wait for their turn */
    struct list_link tail_use;
    int64_t last_append_ms;
    int64_t last_read_ms;      /* -1: never */
    bool is_held;
    bool directory_made;
    bool metadata_durable;     /* partition.metadata was synced */
    bool has_gaps;             /* a compacted log, or a copy of one: offsets may be missing */
    bool gaps_noted;           /* the file LOG_GAPS_NAME says so too */
    bool sync_wanted;          /* the next job must sync */
    bool names_unsynced;       /* files or the directory were made since the last sync */
    bool producers_changed;    /* since the last snapshot */
    int64_t snapshot_due_bytes; /* of appends until a large table is saved again */
    struct buffer roll_snapshot; /* producers as they were when a segment was begun */
    int64_t roll_snapshot_offset; /* -1: none waits */
    struct buffer unsaved_snapshot; /* the latest, if it has no file (flush/unsaved.h) */
    int64_t unsaved_offset;
    int64_t snapshots[LOG_SNAPSHOTS_KEPT]; /* offsets of those on the disk, newest first; -1 none */
    struct cleaner_state *cleaner; /* null until the log is cleaned */
    struct log_places *places; /* null until a batch is placed */
    struct log_consumers *consumers; /* storage/page_reuse.h; null until one reads */
    struct list pins;          /* struct log_pin */
    struct log_cursor cursors[LOG_CURSORS];
    unsigned next_cursor;
    struct log_damage damage;  /* file empty when there is none */
};

struct partition_log {
    struct log_shard *shard;
    const struct log_settings *settings;
    struct log_identity identity;
    int64_t start_offset;
    int64_t next_offset;
    struct producer_state *producers; /* null until one is asked for */
    struct log_content *content;      /* null: never written */
    enum status status;
    bool unread;                      /* nobody is expected to read it soon */
    bool has_subdirectories;
};

_Static_assert(sizeof(struct partition_log) <= 200, "a log that was never written costs little");

/* A segment consists of the kinds below LOG_SEGMENT_FILES. */
enum log_file_kind {
    LOG_FILE_LOG,
    LOG_FILE_INDEX,
    LOG_FILE_TIME_INDEX,
    LOG_FILE_TXN_INDEX,
    LOG_FILE_SNAPSHOT,
    LOG_SEGMENT_FILES = LOG_FILE_SNAPSHOT
};

/* <data>/<topic>-<partition>, and the subdirectory if there is one. */
void log_directory_path(const struct log_identity *identity, char path[FILE_PATH_MAX]);

/* "log", "index" and so on. */
const char *log_file_suffix(enum log_file_kind kind);

/* Creates LOG_GAPS_NAME in the directory. Blocks. */
MUST_USE enum status log_note_gaps(const char *directory);

/* <directory>/<offset, 20 digits>.<kind>. */
void log_file_path(const char *directory, int64_t offset, enum log_file_kind kind,
    char path[FILE_PATH_MAX]);
void log_content_path(const struct partition_log *log, int64_t offset, enum log_file_kind kind,
    char path[FILE_PATH_MAX]);

/* Reads the offset out of a file's name; false when it is not NNN.suffix. */
bool log_file_offset(const char *name, const char *suffix, int64_t *offset);

/* The content, made when the log has none. */
struct log_content *log_content_of(struct partition_log *log);

/* Releases everything in memory. */
void log_content_free(struct partition_log *log);

/* An empty segment without files. */
struct log_segment *log_segment_new(int64_t base_offset, int64_t now_ms);

/* Closes and releases it; its files stay. */
void log_segment_free(struct log_shard *shard, struct log_segment *segment);

/* The time by which retention.ms deletes it: its newest timestamp, or else its last append. */
int64_t log_segment_newest_ms(const struct log_segment *segment);

/* Changes the size of the log, and that of all logs of its shard. */
void log_count_bytes(struct partition_log *log, int64_t bytes);

/* The index of that kind. */
struct log_index *log_segment_index(struct log_segment *segment, enum log_file_kind kind);

/* The first offset of the oldest open transaction, even below the log start; else the log end. */
int64_t log_first_unstable(const struct partition_log *log);

/* Whether offsets may be missing between batches. In other logs that is damage. */
bool log_may_have_gaps(const struct partition_log *log);

/* Adds a segment behind the others and makes it the active one. */
struct log_segment *log_content_add(struct log_content *content, int64_t base_offset,
    int64_t now_ms);

/* The active segment; null when there is none. */
struct log_segment *log_active(const struct log_content *content);

/* Number of the segment that holds the offset (the last whose base is not above it); 0 at least. */
size_t log_segment_at(const struct log_content *content, int64_t offset);

/* Takes segments [0, count) out of memory; the caller sees to their files. */
void log_content_drop_segments(struct partition_log *log, size_t count);

/* What appending and recovery do with a batch at `position` of the segment: indexes, timestamps,
 * epochs. */
void log_note_batch(struct partition_log *log, struct log_segment *segment, uint64_t position,
    const struct batch_header *header);

/* The segment's part of it; touches nothing else. */
void log_segment_index_batch(struct log_segment *segment, int64_t interval_bytes,
    uint64_t position, const struct batch_header *header);

/* The producers' part of it, and the aborted-transaction index. `batch` is read only if it is a
 * control batch. */
void log_note_producer(struct partition_log *log, struct log_segment *segment,
    const struct batch_header *header, struct view batch);

/* Whether a batch at this position of the active segment would need a new segment. */
bool log_must_roll(const struct partition_log *log, uint64_t position,
    const struct batch_header *header, int64_t now_ms);

/* Ends the active segment and starts an empty one at `base_offset`. */
struct log_segment *log_roll(struct partition_log *log, int64_t base_offset, int64_t now_ms);

/* Adds the last entry of the time index of a segment that takes no more. */
void log_segment_end_times(struct log_segment *segment);

/* The open .log file of a segment. */
MUST_USE enum status log_segment_file(struct partition_log *log, struct log_segment *segment,
    struct file **file);

/* Starts a scan of the written part of the segment's file; it takes part in the shard's
 * non-blocking read, if one is in progress. */
void log_segment_scan(const struct partition_log *log, const struct log_segment *segment,
    struct file *file, uint64_t position, struct log_scan *scan);

/* Finds the batch that holds the offset, or the next one of the segment; its header and position.
 * Looks only at what is in the file. STATUS_NOT_FOUND: the segment has none. STATUS_CORRUPT: the
 * offset is in a corrupt range. */
MUST_USE enum status log_segment_locate(struct partition_log *log, struct log_segment *segment,
    int64_t offset, uint64_t *position, struct batch_header *header);

/* Gives what waits to the writer, unless a job is in flight. */
void log_write_submit(struct partition_log *log);

/* Submits the next job if one is due, or has it wait its time. */
void log_write_more(struct partition_log *log);

/* Whether the log is likely to be read soon. */
bool log_has_readers(const struct partition_log *log);

/* The log is waiting to be written. */
void log_mark_dirty(struct partition_log *log, int64_t now_ms);

/* The job in flight, if any, will not tell the log any more. */
void log_write_orphan(struct partition_log *log);

/* Ends all flushes. */
void log_end_waiters(struct partition_log *log, enum status status);

/* Drops batches in memory that are in the file, oldest first, until `bytes` are gone. */
void log_drop_tail(struct partition_log *log, size_t bytes);

/* Removes segments that lie wholly below the start offset, if the writer is through with them.
 * Of many, the rest follow as their files are renamed. */
void log_drop_below_start(struct partition_log *log, int64_t now_ms);

/* Removes the files of a segment: renamed now, deleted after file.delete.delay.ms. */
void log_remove_files(struct partition_log *log, int64_t base_offset, int64_t now_ms);

#endif
