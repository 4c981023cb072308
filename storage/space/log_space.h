/* A shard's logs on a full disk: jobs that wait for space, and the shard's part in measuring it.
 *
 * A write that fails for lack of space has lost nothing, unlike a failed sync. Its batches stay
 * readable in memory and durable in the journal, and the job is submitted again. Meanwhile the log
 * writer runs other jobs, above all deletions. Everything runs on the shard's thread. */
#ifndef OTTLA_STORAGE_SPACE_LOG_SPACE_H
#define OTTLA_STORAGE_SPACE_LOG_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct log_job;
struct log_shard;
struct partition_log;

struct log_space {
    struct list waiting; /* jobs that found no space */
    int64_t checked_ms;
    size_t appended_bytes; /* since then */
    size_t reported_bytes; /* unwritten, as the disk_space knows it */
    uint64_t stored_bytes; /* of all segments */
    bool is_limited;
};

/* Keeps a finished job for another attempt, if it needs one. Otherwise its `done` is due. */
bool log_space_keeps(struct log_shard *shard, struct log_job *job);

/* A log of the shard has grown. */
void log_space_note_append(struct log_shard *shard, size_t bytes);

/* Measures the free space and submits the waiting jobs, when that is due. */
void log_space_tick(struct log_shard *shard);

/* Sets whether the disk has a limit, under which logs roll early and removals have no delay.
 * Returns the bytes of all the shard's segments. */
uint64_t log_space_set_limited(struct log_shard *shard, bool is_limited);

/* Whether an active segment of this size is too large a part of its log for the limit to cut. */
bool log_space_rolls_early(const struct partition_log *log, uint64_t segment_bytes);

/* The writer has stopped: ends the waiting jobs with STATUS_CLOSED. */
void log_space_end(struct log_shard *shard);

#endif
