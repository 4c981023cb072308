/* Metrics of the consumer groups that this node coordinates. A lag that is not known, because its
 * partition has no reachable leader, is left out, and so is the sum that would contain it. */
#include "features/http/metrics/render.h"

#include <assert.h>

struct family {
    const char *name;
    bool is_lag; /* else the committed offset */
    bool is_sum; /* over the partitions of a topic */
    const char *help;
};

static const struct family families[] = {
    {"kafka_consumergroup_current_offset", false, false, "The committed offset."},
    {"kafka_consumergroup_current_offset_sum", false, true, "The topic's committed offsets."},
    {"kafka_consumergroup_lag", true, false, "The high watermark minus the committed offset."},
    {"kafka_consumergroup_lag_sum", true, true, "The lag in all partitions of the topic."},
};

/* -1 if it is not known. A client may commit any offset, also one beyond the end. */
static int64_t value_of(const struct family *family, const struct consumed_topic *consumed,
                        const struct committed_offset *committed)
{
    const struct partition_sample *partition = &consumed->topic->partitions[committed->partition];
    assert(committed->offset >= 0);
    if (!family->is_lag) {
        return committed->offset;
    }
    if (!partition->has_end) {
        return -1;
    }
    return partition->end_offset > committed->offset ? partition->end_offset - committed->offset
                                                     : 0;
}

static void render_consumed(struct exposition *out, const struct family *family, struct view labels,
                            const struct consumed_topic *consumed)
{
    double sum = 0;
    bool is_complete = true;
    assert(consumed->count > 0);
    for (size_t i = 0; i < consumed->count; i++) {
        int64_t value = value_of(family, consumed, &consumed->offsets[i]);
        is_complete = is_complete && value >= 0;
        sum += (double)value;
        if (!family->is_sum && value >= 0) {
            metric_partition_sample(out, labels, consumed->offsets[i].partition, value);
        }
    }
    if (family->is_sum && is_complete) {
        metric_real_sample(out, "", labels, sum);
    }
}

static void render_offsets(struct exposition *out, const struct family *family,
                           const struct consumer_sample *consumer)
{
    struct buffer labels = {0};
    for (; consumer != NULL; consumer = consumer->next) {
        if (consumer->is_share) {
            continue;
        }
        for (const struct consumed_topic *at = consumer->topics; at != NULL; at = at->next) {
            labels.length = 0;
            buffer_append(&labels, consumer->label.data, consumer->label.length);
            buffer_append(&labels, ",", 1);
            buffer_append(&labels, at->topic->label.data, at->topic->label.length);
            render_consumed(out, family, buffer_view(&labels), at);
        }
    }
    buffer_free(&labels);
}

void render_consumers(struct exposition *out, const struct snapshot *snapshot)
{
    double omitted = 0;
    metric_family(out, "kafka_consumergroup_members", METRIC_GAUGE, "Members of the group.");
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct consumer_sample *consumer = snapshot->shards[i].consumers;
        for (; consumer != NULL; consumer = consumer->next) {
            if (!consumer->is_share) {
                metric_sample(out, consumer->label, consumer->members);
            }
        }
        omitted += (double)snapshot->shards[i].omitted_consumers;
    }
    for (size_t f = 0; f < sizeof families / sizeof families[0]; f++) {
        const struct family *family = &families[f];
        metric_family(out, family->name, family->is_sum ? METRIC_UNTYPED : METRIC_GAUGE,
                      family->help);
        for (int i = 0; i < snapshot->shard_count; i++) {
            render_offsets(out, family, snapshot->shards[i].consumers);
        }
    }
    metric_gauge(out, "ottla_scrape_omitted_consumer_groups", omitted,
                 "Idle groups beyond ottla.metrics.groups.max, and groups beyond the size limit.");
    metric_gauge(out, "ottla_consumer_groups", (double)atomic_load(&snapshot->group_count),
                 "Consumer groups with a record or an offset that are coordinated here.");
}
