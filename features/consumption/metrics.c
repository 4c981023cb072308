/* Metrics of the consumption archive, and of the records that groups have missed. */
#include "features/consumption/metrics.h"

#include <assert.h>

#include "features/http/metrics/render.h"
#include "protocol/gaps.h"

static void render_gaps(struct exposition *out, const struct snapshot *snapshot)
{
    struct buffer labels = {0};
    metric_family(out, "ottla_group_missed_records_total", METRIC_COUNTER,
                  "Offsets that this node's coordinators have added to the gaps of groups.");
    for (int cause = 0; cause < GAP_CAUSES; cause++) {
        uint64_t count = 0;
        for (int i = 0; i < snapshot->shard_count; i++) {
            count += snapshot->shards[i].counters.missed_records[cause];
        }
        labels.length = 0;
        metric_label(&labels, "cause", view_text(gap_cause_name(cause)));
        metric_sample(out, buffer_view(&labels), (int64_t)count);
    }
    buffer_free(&labels);
}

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
    render_gaps(out, snapshot);
}
