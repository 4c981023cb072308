/* The offsets, sizes and producers of a replica's log, for the layers above broker/replica/. These
 * functions run on the partition's shard and never wait for the disk. */
#ifndef OTTLA_BROKER_REPLICA_READ_LOG_INFO_H
#define OTTLA_BROKER_REPLICA_READ_LOG_INFO_H

#include "broker/replica/core/partition.h"

/* The values are those of Kafka's protocol. */
enum isolation_level { READ_UNCOMMITTED = 0, READ_COMMITTED = 1 };

/* Whether the replica exists and has an open log, which all other functions here require.
 * `partition` may be null. */
bool replica_is_open(const struct partition *partition);

/* The log start offset, over both tiers. */
int64_t partition_start_offset(const struct partition *partition);

/* The first offset on this node's disk. */
int64_t replica_local_start(const struct partition *partition);

/* The high watermark, or the last stable offset for READ_COMMITTED. */
int64_t replica_end(const struct partition *partition, enum isolation_level isolation);

/* The same without cached records, whose sync it starts; the partition's watches run at its end.
 * For readers that store a position without a leader epoch: if a power failure took those records,
 * they would skip the ones that get their offsets. */
int64_t replica_synced_end(const struct partition *partition, enum isolation_level isolation);

/* The size of the local segments. */
uint64_t replica_local_bytes(const struct partition *partition);

/* An estimate of the bytes from this offset to the end, in both tiers. The offset's segment counts
 * whole if it is remote or not in the page cache. */
uint64_t replica_bytes_from(const struct partition *partition, int64_t offset);

/* The number of local segments. */
size_t replica_segment_count(const struct partition *partition);

/* A local segment; index 0 is the oldest. */
struct log_segment_info replica_segment(const struct partition *partition, size_t index);

/* The offset below which the log is compacted. */
int64_t replica_clean_offset(const struct partition *partition);

/* The offset below which the cleaner may have removed tombstones and markers. */
int64_t replica_cleanable_offset(const struct partition *partition);

/* The producer state; never null. */
const struct producer_state *replica_producers(const struct partition *partition);

#endif
