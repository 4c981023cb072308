/* Metrics of delayed delivery, from the partitions that this node leads. */
#include "features/http/metrics/render.h"

#include <assert.h>

static void render_waiting(struct exposition *out, const struct topic_sample *topic)
{
    int64_t waiting = 0;
    for (int32_t p = 0; p < topic->image->partition_count; p++) {
        waiting += topic->partitions[p].delayed_records;
    }
    assert(waiting >= 0);
    if (waiting > 0 || topic_image_settings(topic->image)->expects_delays) {
        metric_sample(out, topic->label, waiting);
    }
}

void render_delay(struct exposition *out, const struct snapshot *snapshot)
{
    metric_family(out, "ottla_delayed_records_waiting", METRIC_GAUGE,
                  "Delayed records that are not delivered yet, in the partitions led here.");
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        render_waiting(out, &snapshot->topics[t]);
    }
    struct histogram lateness = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        histogram_merge(&lateness, &snapshot->shards[i].counters.delay_lateness);
    }
    metric_counter(out, "ottla_delayed_records_delivered_total", (double)histogram_count(&lateness),
                   "Delayed records that this node delivered as the leader.");
    metric_family(out, "ottla_delayed_delivery_lateness_seconds", METRIC_HISTOGRAM,
                  "The time from a delayed record's due time to the commit of its delivery.");
    metric_histogram_samples(out, VIEW_EMPTY, &lateness);
}
