/* The cleaner's part of a partition log, for the files that implement the log. */
#ifndef OTTLA_STORAGE_COMPACTION_CLEANER_STATE_H
#define OTTLA_STORAGE_COMPACTION_CLEANER_STATE_H

#include <stdint.h>

#include "base/status.h"
#include "storage/compaction/cleaner_checkpoint.h"

#define PURGE_OFFSET_NAME "purge-offset"

struct batch_place;
struct cleaning;
struct log_shard;
struct partition_log;

struct cleaner_state {
    struct cleaner_checkpoint checkpoint; /* as on the disk */
    int64_t allowed_offset;
    int64_t saved_allowed_offset;
    int64_t wanted_offset;
    struct cleaning *cleaning; /* in progress, or null */
    int64_t first_offset;      /* where the latest cleaning started to read */
    enum status failure;
    uint64_t backoff_ms;
    uint64_t retry_ms; /* monotonic; no cleaning starts before it */
};

/* The state of a log that has content; created at the first call. */
struct cleaner_state *cleaner_state_of(struct partition_log *log);

/* Where a cleaning starts to read the first segment: after its corrupt ranges below the log start
 * offset, which nothing repairs. */
struct batch_place cleaner_state_first_place(const struct partition_log *log);

/* Reads the log's cleaner checkpoint. STATUS_CORRUPT: the file is unusable and counts as absent. */
MUST_USE enum status cleaner_state_load(struct partition_log *log);

/* Reads PURGE_OFFSET_NAME; a corrupt file is logged and ignored. */
MUST_USE enum status cleaner_state_load_allowed(struct partition_log *log);

/* Cancels the log's cleaning, releases its pins and frees the state. */
void cleaner_state_free(struct partition_log *log);

/* Continues the shard's cleanings that wait for the throttle or for a pin. */
void cleaner_state_resume(struct log_shard *shard);

#endif
