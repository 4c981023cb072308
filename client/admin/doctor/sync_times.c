/* The counters come from another process, so all arithmetic is in floating point. */
#include "client/admin/doctor/sync_times.h"

enum { WINDOW_MS = 10 * 60000, MIN_INTERVAL_MS = 5000 };

struct sync_time sync_time_of(const struct describe_load_response *load)
{
    struct sync_time time = {.mean_ms = -1};
    if (load->history_count <= 0) {
        return time;
    }
    const struct describe_load_response_sample *last = &load->history[load->history_count - 1];
    const struct describe_load_response_sample *first = last;
    for (; first > load->history && (double)last->time_ms - (double)first[-1].time_ms <= WINDOW_MS;
         first--) {
        double span_ms = (double)first->time_ms - (double)first[-1].time_ms;
        double busy_ms = ((double)first->sync_busy_us - (double)first[-1].sync_busy_us) / 1000;
        if (span_ms >= MIN_INTERVAL_MS && 100 * busy_ms > time.busy_percent * span_ms) {
            time.busy_percent = busy_ms < span_ms ? 100 * busy_ms / span_ms : 100;
        }
    }
    time.count = (double)last->syncs - (double)first->syncs;
    if (time.count > 0) {
        time.mean_ms = ((double)last->sync_us - (double)first->sync_us) / 1000 / time.count;
    } else if (last->syncs > 0) {
        time.mean_ms = (double)last->sync_us / 1000 / (double)last->syncs;
    }
    return time;
}

json_t *sync_times_json(const struct cluster_facts *facts)
{
    json_t *items = json_array();
    EACH(broker, facts->brokers) {
        const struct sync_time time = sync_time_of(&broker->load);
        if (time.mean_ms >= 0) {
            json_array_append_new(items,
                                  json_pack("{sisfsf}", "broker", broker->node.id, "mean_ms",
                                            time.mean_ms, "busy_percent", time.busy_percent));
        }
    }
    return items;
}
