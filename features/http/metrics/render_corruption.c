/* The metrics of data verification and repair. */
#include "features/http/metrics/render.h"

#include "broker/node.h"
#include "broker/replica/admin.h"

static void render_scrubber(struct exposition *out, struct scrubber *scrubber)
{
    const struct scrub_status status = scrubber_status(scrubber);
    metric_gauge(out, "ottla_scrub_age_seconds", (double)status.age_ms / 1000,
                 "Time since the last complete pass of the scrubber.");
    metric_gauge(out, "ottla_scrub_interval_seconds", (double)status.interval_ms / 1000,
                 "Time between scheduled passes; 0 without a schedule.");
    metric_gauge(out, "ottla_scrub_running", status.is_running, "Whether a pass is in progress.");
    metric_gauge(out, "ottla_scrub_errors", (double)status.pass.errors,
                 "Files, replicas and remote segments that the latest pass could not verify.");
    metric_counter(out, "ottla_scrub_read_bytes_total", (double)status.total_read_bytes,
                   "Bytes that the scrubber has read.");
}

void render_corruption(struct exposition *out, const struct snapshot *snapshot)
{
    struct log_shard_stats all = {0};
    size_t corrupt_groups = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct log_shard_stats *shard = &snapshot->shards[i].logs;
        all.corruptions += shard->corruptions;
        all.repairs += shard->repairs;
        all.index_rebuilds += shard->index_rebuilds;
        all.verified_bytes += shard->verified_bytes;
        corrupt_groups += snapshot->shards[i].corrupt_groups;
    }
    metric_gauge(out, "ottla_corrupt_partition_groups", (double)corrupt_groups,
                 "Partition groups whose replica on this node is corrupt and not repaired yet.");
    metric_counter(out, "ottla_log_corruptions_total", (double)all.corruptions,
                   "Corrupt ranges and files that were found in logs.");
    metric_counter(out, "ottla_log_repairs_total", (double)all.repairs,
                   "Corrupt ranges that were overwritten with another replica's batches.");
    metric_counter(out, "ottla_log_index_rebuilds_total", (double)all.index_rebuilds,
                   "Rebuilds of indexes or leader epochs that did not match their log.");
    metric_counter(out, "ottla_log_verified_bytes_total", (double)all.verified_bytes,
                   "Bytes of batches that were verified for reads from segment files.");
    metric_gauge(out, "ottla_diverged_partition_groups",
                 atomic_load(&snapshot->broker->diverged_groups),
                 "Partition groups whose replica on this node differs from the leader's.");
    metric_gauge(out, "ottla_diverged_copies",
                 data_dirs_diverged_copies(snapshot->broker->dirs, snapshot->broker->dir_count),
                 "Diverged replicas that were moved aside and not removed yet.");
    render_scrubber(out, snapshot->broker->scrubber);
}
