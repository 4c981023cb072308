/* Metrics of the share partitions that this node leads or coordinates, and of its sessions. */
#include "features/http/metrics/render.h"

#include <assert.h>

#include "protocol/share_outcomes.h"

static struct share_stats sum_shards(const struct snapshot *snapshot)
{
    struct share_stats all = {0};
    assert(snapshot->shard_count > 0);
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct share_stats *shard = &snapshot->shards[i].share;
        all.acquired += shard->acquired;
        all.accepted += shard->accepted;
        all.released += shard->released;
        all.rejected += shard->rejected;
        all.lock_timeouts += shard->lock_timeouts;
        all.dead_lettered += shard->dead_lettered;
        all.sessions += shard->sessions;
        all.in_flight += shard->in_flight;
    }
    return all;
}

static void render_partition(struct exposition *out, struct buffer *labels,
                             const struct consumer_sample *share)
{
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        if (share->outcomes->counts[i] > 0) {
            labels->length = 0;
            metric_label(labels, "group", share->id);
            metric_label(labels, "outcome", view_text(share_outcome_name(i)));
            metric_label(labels, "topic", share->topics->topic->image->name);
            metric_partition_sample(out, buffer_view(labels), share->topics->offsets[0].partition,
                                    share->outcomes->counts[i]);
        }
    }
}

static void render_outcomes(struct exposition *out, const struct snapshot *snapshot)
{
    struct buffer labels = {0};
    metric_family(out, "ottla_share_group_records_total", METRIC_COUNTER,
                  "Records that a share group has completed, by outcome. Zeros are left out.");
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct consumer_sample *consumer = snapshot->shards[i].consumers;
        for (; consumer != NULL; consumer = consumer->next) {
            if (consumer->is_share) {
                render_partition(out, &labels, consumer);
            }
        }
    }
    buffer_free(&labels);
}

void render_share(struct exposition *out, const struct snapshot *snapshot)
{
    struct share_stats all = sum_shards(snapshot);
    metric_counter(out, "ottla_share_records_acquired_total", (double)all.acquired,
                   "Records delivered to share consumers; each delivery counts.");
    metric_counter(out, "ottla_share_records_accepted_total", (double)all.accepted,
                   "Records that share consumers accepted.");
    metric_counter(out, "ottla_share_records_released_total", (double)all.released,
                   "Records released by an acknowledgement or at the end of a share session.");
    metric_counter(out, "ottla_share_records_rejected_total", (double)all.rejected,
                   "Records that share consumers rejected.");
    metric_counter(out, "ottla_share_records_dead_lettered_total", (double)all.dead_lettered,
                   "Records written to a dead-letter topic.");
    metric_counter(out, "ottla_share_lock_timeouts_total", (double)all.lock_timeouts,
                   "Records whose acquisition lock expired.");
    metric_gauge(out, "ottla_share_records_in_flight", (double)all.in_flight,
                 "Records that share consumers have acquired and not acknowledged.");
    metric_gauge(out, "ottla_share_sessions", (double)all.sessions, "Open share sessions.");
    render_outcomes(out, snapshot);
}
