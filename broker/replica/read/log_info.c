/* Queries of a replica's local log and of its list of remote segments. */

#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/dirs/shard_dir.h"
#include "broker/replica/read.h"
#include "broker/replica/tiering/tier_log.h"
#include "storage/cache/log_cache.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_prefetch.h"

bool replica_is_open(const struct partition *partition)
{
    return partition != NULL && partition->log != NULL;
}

int64_t partition_start_offset(const struct partition *partition)
{
    const struct segment_list *list = partition_remote_segments(partition);
    int64_t local = partition_log_start(partition->log);
    return list->count > 0 && list->start_offset < local ? list->start_offset : local;
}

int64_t replica_local_start(const struct partition *partition)
{
    return partition_log_start(partition->log);
}

int64_t replica_end(const struct partition *partition, enum isolation_level isolation)
{
    return isolation == READ_COMMITTED ? partition_log_last_stable(partition->log)
                                       : partition_log_end(partition->log);
}

int64_t replica_synced_end(const struct partition *partition, enum isolation_level isolation)
{
    int64_t end = replica_end(partition, isolation);
    int64_t held_from = log_cache_held_from(partition->log);
    if (held_from >= end) {
        return end;
    }
    write_cache_hurry(partition->group);
    return held_from;
}

uint64_t replica_local_bytes(const struct partition *partition)
{
    return partition_log_size_bytes(partition->log);
}

uint64_t replica_bytes_from(const struct partition *partition, int64_t offset)
{
    struct log_prefetch prefetch = {0};
    log_prefetch_begin(&prefetch, partition->group->dir->logs, NULL);
    uint64_t bytes = partition_log_bytes_from(partition->log, offset);
    log_prefetch_submit(&prefetch);

    const struct segment_list *list = partition_remote_segments(partition);
    int64_t local_start = replica_local_start(partition);
    for (size_t i = offset < local_start ? segment_list_find(list, offset) : list->count;
         i < list->count && segment_list_at(list, i)->base_offset < local_start; i++) {
        bytes += segment_list_at(list, i)->size_bytes;
    }
    return bytes;
}

size_t replica_segment_count(const struct partition *partition)
{
    return partition_log_segment_count(partition->log);
}

struct log_segment_info replica_segment(const struct partition *partition, size_t index)
{
    return partition_log_segment_info(partition->log, index);
}

int64_t replica_clean_offset(const struct partition *partition)
{
    return log_cleaner_clean_offset(partition->log);
}

int64_t replica_cleanable_offset(const struct partition *partition)
{
    return log_cleaner_allowed_offset(partition->log);
}

const struct producer_state *replica_producers(const struct partition *partition)
{
    return partition_log_producers(partition->log);
}
