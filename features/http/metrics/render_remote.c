/* Metrics of the remote store, tiered topics and backups. A node without a store has none. */
#include "features/http/metrics/render.h"

#include <assert.h>

#include "broker/store/remote_node.h"

static void render_sizes(struct exposition *out, const struct snapshot *snapshot, bool is_backlog)
{
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        int64_t bytes = 0;
        for (int32_t p = 0; p < topic->image->partition_count; p++) {
            bytes += is_backlog ? topic->partitions[p].upload_backlog_bytes
                                : topic->partitions[p].remote_bytes;
        }
        assert(bytes >= 0);
        if (topic_image_settings(topic->image)->is_tiered) {
            metric_sample(out, topic->label, bytes);
        }
    }
}

static void render_backups(struct exposition *out, const struct broker *broker)
{
    int64_t last_ms = broker->remote->last_backup_ms;
    metric_family(out, "ottla_backup_last_timestamp_seconds", METRIC_GAUGE,
                  "The time of the cluster's newest backup, on the active controller.");
    if (last_ms > 0) {
        metric_sample(out, VIEW_EMPTY, last_ms / 1000);
    }
    metric_gauge(
        out, "ottla_backup_partial",
        last_ms > 0 &&
            (broker->remote->is_backup_partial || broker->remote->damaged_backup_ms == last_ms),
        "1 on the active controller if the newest backup is partial or failed verification.");
    metric_gauge(out, "ottla_backup_interval_seconds",
                 (double)config_long(broker->config, CONFIG_OTTLA_BACKUP_INTERVAL_MS) / 1000,
                 "ottla.backup.interval.ms; 0 without a schedule.");
    metric_counter(out, "ottla_backup_failures_total", (double)broker->remote->failed_backups,
                   "Backups that failed on this node as the active controller.");
}

void render_remote(struct exposition *out, const struct snapshot *snapshot)
{
    const struct remote_node *node = snapshot->broker->remote;
    if (node == NULL || node->store == NULL) {
        return;
    }
    metric_gauge(out, "ottla_remote_available", node->is_available,
                 "1 if the last check of the remote store succeeded.");
    metric_family(out, "ottla_remote_size_bytes", METRIC_GAUGE,
                  "The remote segments of the partitions led here.");
    render_sizes(out, snapshot, false);
    metric_family(out, "ottla_remote_backlog_bytes", METRIC_GAUGE,
                  "The local segments that are due for upload, in the partitions led here.");
    render_sizes(out, snapshot, true);
    metric_counter(out, "ottla_remote_uploaded_bytes_total", (double)node->bytes[REMOTE_COPY],
                   "Batches uploaded for tiers and backups.");
    metric_counter(out, "ottla_remote_downloaded_bytes_total", (double)node->bytes[REMOTE_READ],
                   "Bytes downloaded for consumers and restores.");
    metric_counter(out, "ottla_remote_removed_objects_total", (double)node->removed_objects,
                   "Objects of segments that this node removed.");
    metric_counter(out, "ottla_remote_read_errors_total", (double)node->errors[REMOTE_READ],
                   "Failed downloads for consumers.");
    metric_counter(out, "ottla_remote_task_errors_total",
                   (double)(node->errors[REMOTE_COPY] + node->errors[REMOTE_SWEEP]),
                   "Failed steps of uploads, sweeps, backups and restores.");
    metric_gauge(out, "ottla_remote_cache_bytes", (double)node->cached_bytes,
                 "The memory of the cache for remote reads.");
    render_backups(out, snapshot->broker);
}
