/* The lag in time, with the names and labels of kafka-lag-exporter. A share group's partitions have
 * different coordinators, so it has many samples, and each node reports the maximum of its own. */
#include <stdlib.h>

#include "features/http/metrics/render.h"

struct max_age {
    struct view group;
    int64_t ms;
    bool is_complete;
};

static void start_labels(struct buffer *labels, const struct snapshot *snapshot, struct view group)
{
    labels->length = 0;
    metric_label(labels, "cluster_name", view_text(snapshot->broker->cluster_id));
    metric_label(labels, "group", group);
}

static struct max_age render_partitions(struct exposition *out, struct buffer *labels,
                                        const struct consumer_sample *consumer)
{
    struct max_age max = {consumer->id, -1, true};
    size_t group_length = labels->length;
    for (const struct consumed_topic *at = consumer->topics; at != NULL; at = at->next) {
        labels->length = group_length;
        metric_label(labels, "topic", at->topic->image->name);
        for (size_t i = 0; i < at->count; i++) {
            int64_t ms = at->offsets[i].age_ms;
            max.ms = ms > max.ms ? ms : max.ms;
            max.is_complete &= ms >= 0;
            if (ms >= 0) {
                metric_partition_seconds(out, buffer_view(labels), at->offsets[i].partition, ms);
            }
        }
    }
    return max;
}

static int by_group(const void *left, const void *right)
{
    return view_compare(((const struct max_age *)left)->group,
                        ((const struct max_age *)right)->group);
}

/* An unknown age must not silence the alert for the other partitions, nor count as 0. */
static void render_maxima(struct exposition *out, struct buffer *labels,
                          const struct snapshot *snapshot, struct max_age *all, size_t count)
{
    qsort(all, count, sizeof *all, by_group);
    for (size_t i = 0; i < count;) {
        struct max_age max = all[i];
        for (i++; i < count && view_equal(all[i].group, max.group); i++) {
            max.ms = all[i].ms > max.ms ? all[i].ms : max.ms;
            max.is_complete &= all[i].is_complete;
        }
        if (max.ms > 0 || (max.ms == 0 && max.is_complete)) {
            start_labels(labels, snapshot, max.group);
            metric_real_sample(out, "", buffer_view(labels), (double)max.ms / 1000);
        }
    }
}

void render_ages(struct exposition *out, const struct snapshot *snapshot)
{
    struct buffer labels = {0};
    struct buffer maxima = {0};
    metric_family(out, "kafka_consumergroup_group_lag_seconds", METRIC_GAUGE,
                  "The age of the first unconsumed record.");
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct consumer_sample *consumer = snapshot->shards[i].consumers;
        for (; consumer != NULL; consumer = consumer->next) {
            start_labels(&labels, snapshot, consumer->id);
            const struct max_age max = render_partitions(out, &labels, consumer);
            buffer_append(&maxima, &max, sizeof max);
        }
    }
    metric_family(out, "kafka_consumergroup_group_max_lag_seconds", METRIC_GAUGE,
                  "The highest such age in the group's partitions.");
    if (maxima.length > 0) {
        render_maxima(out, &labels, snapshot, (void *)maxima.data,
                      maxima.length / sizeof(struct max_age));
    }
    buffer_free(&maxima);
    buffer_free(&labels);
}
