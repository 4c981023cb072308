/* Metrics of client quotas. Clients choose their ids, so no label names one; the log does. */
#include "features/http/metrics/render.h"

#include <assert.h>
#include <stdio.h>

#include "broker/quota/ledger.h"

static void render_by_quota(struct exposition *out, const struct snapshot *snapshot, bool is_time)
{
    assert(snapshot->shard_count > 0);
    for (enum quota_type type = QUOTA_PRODUCE; type < QUOTA_TYPES; type++) {
        char label[64];
        uint64_t sum = 0;
        for (int i = 0; i < snapshot->shard_count; i++) {
            const struct shard_counters *counters = &snapshot->shards[i].counters;
            sum += is_time ? counters->throttle_ms[type] : counters->throttled[type];
        }
        (void)snprintf(label, sizeof label, "quota=\"%s\"", quota_key(type));
        metric_real_sample(out, "", view_text(label), (double)sum / (is_time ? 1000 : 1));
    }
}

void render_quotas(struct exposition *out, const struct snapshot *snapshot)
{
    metric_family(out, "ottla_quota_throttled_total", METRIC_COUNTER,
                  "Requests, topic changes or new connections that exceeded a quota.");
    render_by_quota(out, snapshot, false);
    metric_family(out, "ottla_quota_throttle_seconds_total", METRIC_COUNTER,
                  "The sum of their throttle times.");
    render_by_quota(out, snapshot, true);
    metric_gauge(out, "ottla_quota_meters", (double)quota_ledger_count(snapshot->broker->quotas),
                 "Pairs of a client and a quota whose usage is tracked.");
}
