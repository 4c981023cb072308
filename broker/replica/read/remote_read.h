/* Reads of a partition's remote segments, on its leader. Private to read/.
 *
 * They return STATUS_BUSY while data is being downloaded, and STATUS_IO while that fails. Neither
 * says anything about the local replica. The caller repeats the read after remote_read_watch. */
#ifndef OTTLA_BROKER_REPLICA_READ_REMOTE_READ_H
#define OTTLA_BROKER_REPLICA_READ_REMOTE_READ_H

#include "broker/replica/read.h"

struct remote_read {
    int64_t offset;
    int64_t below; /* no batch but the first starts at or above it */
    size_t max_bytes;
    bool whole_first;
    /* As for partition_log_aborted; may be null. */
    void (*aborted)(void *context, int64_t producer_id, int64_t first_offset);
    void *context;
};

/* Whether this replica must read the offset from the store. If the offset is in a gap between the
 * tiers, it is moved to the local log start offset instead. */
bool remote_read_is_needed(const struct partition *partition, int64_t *offset);

/* As partition_log_read, for such an offset. All parts are in memory. */
MUST_USE enum status remote_read(const struct partition *partition,
                                 const struct remote_read *request, struct log_read *read);

/* As partition_log_find_time, or for READ_MAX_TIMESTAMP as partition_log_find_max_time. With
 * STATUS_NOT_FOUND the local log has the result. */
MUST_USE enum status remote_read_find_time(const struct partition *partition, int64_t timestamp_ms,
                                           struct batch_finder *finder,
                                           struct log_time_offset *found);

/* Changes whenever a download ends on the partition's shard. */
uint64_t remote_read_generation(const struct partition *partition);

/* Wakes the watch when a repeated read may get further. list_remove cancels it. */
void remote_read_watch(struct partition *partition, struct watch *watch);

#endif
