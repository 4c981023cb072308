/* The metrics of topics with ottla.retention.groups, and of the limit of a disk. */
#include "features/http/metrics/render.h"

void render_retention(struct exposition *out, const struct snapshot *snapshot)
{
    metric_family(out, "ottla_retention_held_bytes", METRIC_GAUGE,
                  "Bytes beyond retention.ms that wait for a group, in partitions led here.");
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        if (!topic_image_settings(topic->image)->waits_for_groups) {
            continue;
        }
        int64_t bytes = 0;
        for (int32_t p = 0; p < topic->image->partition_count; p++) {
            bytes += topic->partitions[p].held_bytes;
        }
        metric_sample(out, topic->label, bytes);
    }
    metric_family(out, "ottla_retention_disk_deleted_bytes_total", METRIC_COUNTER,
                  "Bytes that the limit of a disk has deleted on this broker.");
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        uint64_t bytes = snapshot->topics[t].traffic[TRAFFIC_CUT_BYTES];
        if (bytes > 0) {
            metric_sample(out, snapshot->topics[t].label, (int64_t)bytes);
        }
    }
}
