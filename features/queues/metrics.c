/* Metrics of the share partitions that this node leads or coordinates, and of its sessions. */
#include "features/queues/metrics.h"

#include <assert.h>

#include "features/http/metrics/render.h"
#include "features/queues/session.h"
#include "features/queues/shard_state.h"
#include "protocol/share_outcomes.h"

struct share_stats {
    struct share_counters counters;
    uint64_t dead_lettered;
    uint64_t sessions; /* shard 0 has those of the whole broker */
};

void share_sample(struct shard_sample *sample)
{
    const struct share_shard *share = sample->job.shard->share;
    struct share_stats *stats = arena_require(&sample->arena, 1, sizeof *stats);
    *stats =
        (struct share_stats){share->counters, share->dead_lettered,
                             share->sessions != NULL ? share_sessions_count(share->sessions) : 0};
    sample->share = stats;
}

static struct share_stats sum_shards(const struct snapshot *snapshot)
{
    struct share_stats all = {0};
    assert(snapshot->shard_count > 0);
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct share_stats *shard = snapshot->shards[i].share;
        all.counters.acquired += shard->counters.acquired;
        all.counters.accepted += shard->counters.accepted;
        all.counters.released += shard->counters.released;
        all.counters.rejected += shard->counters.rejected;
        all.counters.lock_timeouts += shard->counters.lock_timeouts;
        all.counters.locked += shard->counters.locked;
        all.dead_lettered += shard->dead_lettered;
        all.sessions += shard->sessions;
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
    metric_counter(out, "ottla_share_records_acquired_total", (double)all.counters.acquired,
                   "Records delivered to share consumers; each delivery counts.");
    metric_counter(out, "ottla_share_records_accepted_total", (double)all.counters.accepted,
                   "Records that share consumers accepted.");
    metric_counter(out, "ottla_share_records_released_total", (double)all.counters.released,
                   "Records released by an acknowledgement or at the end of a share session.");
    metric_counter(out, "ottla_share_records_rejected_total", (double)all.counters.rejected,
                   "Records that share consumers rejected.");
    metric_counter(out, "ottla_share_records_dead_lettered_total", (double)all.dead_lettered,
                   "Records written to a dead-letter topic.");
    metric_counter(out, "ottla_share_lock_timeouts_total", (double)all.counters.lock_timeouts,
                   "Records whose acquisition lock expired.");
    metric_gauge(out, "ottla_share_records_in_flight", (double)all.counters.locked,
                 "Records that share consumers have acquired and not acknowledged.");
    metric_gauge(out, "ottla_share_sessions", (double)all.sessions, "Open share sessions.");
    render_outcomes(out, snapshot);
}
