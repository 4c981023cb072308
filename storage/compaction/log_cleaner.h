/* Log compaction. A cleaning removes, from the finished segments below the last stable offset,
 * aborted records and records whose key has a later record. It reads and writes in steps on the
 * reader threads, and the log writer swaps the segments. All functions run on the log's shard.
 *
 * Tombstones and markers are purged by a later cleaning, once delete.retention.ms has passed and
 * the owner has allowed it. In a replicated log the owner must wait until every replica is clean up
 * to there, or a replica that copies the log could keep a record and miss its tombstone. */
#ifndef OTTLA_STORAGE_COMPACTION_LOG_CLEANER_H
#define OTTLA_STORAGE_COMPACTION_LOG_CLEANER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"

struct partition_log;

/* A log's next cleaning, and its urgency. */
struct cleaning_plan {
    bool is_due;
    bool is_for_purge;  /* due only because this replica or another one has expired tombstones */
    double dirty_ratio; /* of the cleanable bytes */
    int64_t overdue_ms; /* beyond max.compaction.lag.ms; 0 if it is not */
    int64_t end_offset;
    int64_t purge_below;
    int64_t min_horizon_ms; /* the caller's: delete.retention.ms starts no earlier */
};

/* Plans the next cleaning. Also rolls an active segment that is too old or that holds offsets which
 * are wanted clean; that one becomes cleanable when it is synced. */
struct cleaning_plan log_cleaner_plan(struct partition_log *log, int64_t now_ms);

/* The durable offset below which no record is superseded and no data batch is transactional. */
int64_t log_cleaner_clean_offset(const struct partition_log *log);

/* The offset below which tombstones and markers have expired and are not purged; 0 if none are. */
int64_t log_cleaner_expired_offset(const struct partition_log *log, int64_t now_ms);

/* Asks for the log to be cleaned up to this offset, whatever its dirty ratio. An offset beyond
 * the log end is ignored. Not durable. */
void log_cleaner_want(struct partition_log *log, int64_t offset);

/* The highest offset that log_cleaner_want took. */
int64_t log_cleaner_wanted_offset(const struct partition_log *log);

/* Allows purging below this offset, or below the clean offset if that is lower. An empty log takes
 * any offset: it is about to become a copy of a log that has this allowed offset. */
void log_cleaner_allow_purge(struct partition_log *log, int64_t offset);

/* Below it, the log may lack tombstones and markers, and holds no record that needs one. */
int64_t log_cleaner_allowed_offset(const struct partition_log *log);

/* Makes the allowed offset durable before the log writer's next job, if the log has a directory. A
 * cleaning does this itself. */
void log_cleaner_save_allowed(struct partition_log *log);

/* Whether the log can be continued from a replica with this allowed offset. If not, it may hold
 * records whose tombstones or markers it would never get. */
bool log_cleaner_can_copy_from(const struct partition_log *log, int64_t source_allowed_offset);

/* The error of the last cleaning; STATUS_OK if it succeeded. After STATUS_CORRUPT or STATUS_LIMIT
 * the log is not cleaned until it is opened again; after others, it backs off. */
enum status log_cleaner_failure(const struct partition_log *log);

struct cleaner_limits {
    size_t map_bytes;
    double load_factor;
    size_t step_bytes;
    double bytes_per_second; /* read and written together */
};

struct cleaning_result {
    enum status status; /* STATUS_CLOSED: the log was closed or reset */
    uint64_t read_bytes;
    uint64_t written_bytes;
    size_t map_bytes;
};

/* Carries out a plan that is due and was just made. `done` runs once, never inside this call, when
 * no job of the cleaning is left: only then may the log's directory be opened again. */
void log_cleaner_start(struct partition_log *log, const struct cleaning_plan *plan,
                       const struct cleaner_limits *limits,
                       void (*done)(void *context, const struct cleaning_result *result),
                       void *context);

/* Keeps the cleaner from swapping a log's segments, for a reader that builds state from the whole
 * log and must not miss a tombstone or marker. Start it zeroed, and do not move it while pinned. */
struct log_pin {
    struct list_link link;
};

/* Pins the log, if it has content. Closing or resetting the log releases its pins. */
void log_pin_take(struct log_pin *pin, struct partition_log *log);

/* Safe on a pin that holds nothing. */
void log_pin_release(struct log_pin *pin);

#endif
