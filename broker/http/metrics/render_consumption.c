/* Metrics of the consumption archive. */
#include "broker/http/metrics/render.h"

#include <assert.h>

void render_consumption(struct exposition *out, const struct snapshot *snapshot)
{
    uint64_t events = 0;
    uint64_t written = 0;
    uint64_t dropped = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        events += snapshot->shards[i].counters.consumption_events;
        written += snapshot->shards[i].counters.consumption_written;
        dropped += snapshot->shards[i].counters.consumption_dropped;
    }
    assert(written + dropped <= events);
    metric_counter(out, "ottla_consumption_events_written_total", (double)written,
                   "Events that this node has written to the consumption archive.");
    metric_counter(out, "ottla_consumption_events_dropped_total", (double)dropped,
                   "Events that were dropped because their queue was full.");
    metric_gauge(out, "ottla_consumption_events_pending", (double)(events - written - dropped),
                 "Events that wait to be written.");
}
