/* A partition log as the local tier: which segments are due for upload, and which may be deleted.
 * Its start offset is the local log start offset. */
#ifndef OTTLA_STORAGE_REMOTE_LOCAL_TIER_H
#define OTTLA_STORAGE_REMOTE_LOCAL_TIER_H

#include "storage/partition_log.h"

/* An age and a number of newer bytes; either suffices. -1: no limit. */
struct segment_limit {
    int64_t ms;
    int64_t bytes;
};

/* The end of the closed segments that lie below the last stable offset and have reached the lag. */
int64_t local_tier_due_offset(const struct partition_log *log, int64_t from,
                              struct segment_limit lag, int64_t now_ms);

/* The next offset above `offset` at which a segment or a leader epoch starts, or the log end. */
int64_t local_tier_next_boundary(const struct partition_log *log, int64_t offset);

/* Bytes of the segments that start at or above the offset. */
uint64_t local_tier_bytes_from(const struct partition_log *log, int64_t offset);

/* Bytes of the segments from the one that has `from` up to the one that starts at `below`. */
uint64_t local_tier_bytes_between(const struct partition_log *log, int64_t from, int64_t below);

/* The largest timestamp in its segments; -1 without one. */
int64_t local_tier_max_timestamp(const struct partition_log *log);

/* Deletes the segments that breach the local retention and end at or below `uploaded`. An active
 * segment that breaches it is rolled, so that it can be uploaded. */
void local_tier_trim(struct partition_log *log, struct segment_limit retention, int64_t uploaded,
                     int64_t now_ms);

#endif
