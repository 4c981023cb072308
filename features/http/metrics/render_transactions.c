/* Metrics of transactions, from this node's coordinators and the partitions that it leads. */
#include "features/http/metrics/render.h"

#include <assert.h>

static double count_partition_transactions(const struct snapshot *snapshot)
{
    double open = 0;
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        for (int32_t p = 0; p < topic->image->partition_count; p++) {
            if (topic_sample_group(topic, p)->is_led) {
                open += topic->partitions[p].open_transactions;
            }
        }
    }
    return open;
}

void render_transactions(struct exposition *out, const struct snapshot *snapshot)
{
    double ids = 0;
    double open = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        ids += (double)snapshot->shards[i].transactional_ids;
        open += (double)snapshot->shards[i].open_transactions;
    }
    assert(open <= ids);
    metric_gauge(out, "ottla_transactional_ids", ids, "Transactional ids coordinated here.");
    metric_gauge(out, "ottla_transactions_open", open,
                 "Transactions coordinated here that are ongoing or being completed.");
    metric_gauge(out, "ottla_partition_transactions_open", count_partition_transactions(snapshot),
                 "Open transactions, summed over the partitions led here.");
}
