/* The log cleaner's metrics. The gauges are as of each shard's latest scan of its partitions. */
#include <assert.h>

#include "base/min_max.h"
#include "features/http/metrics/render.h"

void render_cleaner(struct exposition *out, const struct snapshot *snapshot)
{
    struct cleaner_stats all = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct cleaner_stats *shard = &snapshot->shards[i].cleaner;
        all.cleanings += shard->cleanings;
        all.failures += shard->failures;
        all.cleaning_ms += shard->cleaning_ms;
        all.read_bytes += shard->read_bytes;
        all.written_bytes += shard->written_bytes;
        all.uncleanable_partitions += shard->uncleanable_partitions;
        all.purge_waiting_partitions += shard->purge_waiting_partitions;
        all.max_dirty_permille = max_u64(all.max_dirty_permille, shard->max_dirty_permille);
        all.max_overdue_ms = max_u64(all.max_overdue_ms, shard->max_overdue_ms);
    }
    assert(all.max_dirty_permille <= 1000);
    metric_counter(out, "ottla_cleaner_cleanings_total", (double)all.cleanings,
                   "Completed compactions of a partition's log.");
    metric_counter(out, "ottla_cleaner_failures_total", (double)all.failures,
                   "Compactions that failed.");
    metric_counter(out, "ottla_cleaner_seconds_total", (double)all.cleaning_ms / 1000,
                   "The duration of all compactions that have ended.");
    metric_counter(out, "ottla_cleaner_read_bytes_total", (double)all.read_bytes,
                   "Bytes of batches that the cleaner read.");
    metric_counter(out, "ottla_cleaner_written_bytes_total", (double)all.written_bytes,
                   "Bytes of batches that the cleaner wrote.");
    metric_gauge(out, "ottla_cleaner_purge_waiting_partitions",
                 (double)all.purge_waiting_partitions,
                 "Partitions whose expired tombstones wait for another replica to compact.");
    metric_gauge(out, "kafka_log_logcleanermanager_max_dirty_percent",
                 (double)all.max_dirty_permille / 10, "The highest dirty ratio of a log.");
    metric_gauge(out, "kafka_log_logcleaner_max_compaction_delay_secs",
                 (double)all.max_overdue_ms / 1000,
                 "How far a log is beyond its max.compaction.lag.ms.");
    metric_family(out, "kafka_log_logcleanermanager_uncleanable_partitions_count", METRIC_UNTYPED,
                  "Partitions whose last compaction failed.");
    metric_sample(out, VIEW_EMPTY, (int64_t)all.uncleanable_partitions);
}
