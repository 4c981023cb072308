/* The cluster's load over the last hour: the differences between each broker's readings, summed by
 * their age. Ages do not depend on how well the brokers' clocks agree. */
#include <assert.h>

#include "base/histogram.h"
#include "client/admin/extensions.h"
#include "io/clock.h"
#include "features/http_api/handlers.h"

enum { STEP_MS = 10000, STEPS = 3600000 / STEP_MS, DISK_ITEM_BYTES = 256 };

struct step {
    double records_in; /* per second */
    double bytes_in;
    double bytes_out;
    int64_t latency[HISTOGRAM_BOUNDS + 1];
    json_t *disks; /* null: no broker has a reading */
};

static void add_difference(struct step *step, const char *broker,
                           const struct describe_load_response_sample *then,
                           const struct describe_load_response_sample *now)
{
    assert(then->time_ms < now->time_ms);
    double seconds = (double)(now->time_ms - then->time_ms) / 1000;
    step->records_in += (double)(now->records_in - then->records_in) / seconds;
    step->bytes_in += (double)(now->bytes_in - then->bytes_in) / seconds;
    step->bytes_out += (double)(now->bytes_out - then->bytes_out) / seconds;
    for (int i = 0;
         i <= HISTOGRAM_BOUNDS && i < now->produce_latency_count && i < then->produce_latency_count;
         i++) {
        step->latency[i] += now->produce_latency[i] - then->produce_latency[i];
    }
    step->disks = step->disks != NULL ? step->disks : json_object();
    if (now->disk_size_bytes >= 0) {
        json_object_set_new(step->disks, broker,
                            json_integer(now->disk_size_bytes - now->disk_free_bytes));
    }
}

/* steps[0] ends at the last multiple of STEP_MS before `now_ms`. */
static void add_broker(struct arena *arena, const struct broker_load *load, int64_t now_ms,
                       struct step *steps)
{
    const struct describe_load_response_sample *samples = load->figures.history;
    const char *id = text_number(arena, load->id);
    int64_t skew = (load->figures.time_ms - now_ms) / STEP_MS;
    for (int32_t i = 1; i < load->figures.history_count; i++) {
        int64_t age = now_ms / STEP_MS + skew - samples[i].time_ms / STEP_MS;
        if (age >= 0 && age < STEPS &&
            samples[i - 1].time_ms / STEP_MS < samples[i].time_ms / STEP_MS) {
            add_difference(&steps[age], id, &samples[i - 1], &samples[i]);
        }
    }
}

static json_t *item_of(const struct step *step, int64_t time_ms)
{
    json_t *latency = json_array();
    assert(step->disks != NULL);
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        json_array_append_new(latency, json_integer(step->latency[i]));
    }
    return json_pack("{sIsfsfsfsoso}", "time_ms", (json_int_t)time_ms, "records_in",
                     step->records_in, "bytes_in", step->bytes_in, "bytes_out", step->bytes_out,
                     "produce_latency", latency, "disk_used_bytes", step->disks);
}

json_t *api_get_history(struct exchange *exchange)
{
    enum { SETTLE_MS = 1000 }; /* until then, some brokers may lack the newest reading */
    const struct describe_load_request request = {.include_history = true};
    int64_t now_ms = clock_wall_ms();
    struct broker_loads loads;
    if (!api_ready(exchange) ||
        !admin_describe_load_with(exchange->client, exchange->arena, &request, &loads) ||
        !api_hold(exchange, STEPS * (API_ITEM_BYTES + (size_t)loads.count * DISK_ITEM_BYTES))) {
        return NULL;
    }
    struct step *steps = ARRAY_NEW(exchange->arena, STEPS, struct step);
    json_t *items = json_array();
    EACH(load, loads) {
        add_broker(exchange->arena, load, now_ms - SETTLE_MS, steps);
        loads.is_complete = loads.is_complete && load->figures.has_sections;
    }
    for (int age = STEPS - 1; age >= 0; age--) {
        if (steps[age].disks != NULL) {
            json_array_append_new(
                items, item_of(&steps[age], ((now_ms - SETTLE_MS) / STEP_MS - age) * STEP_MS));
        }
    }
    return json_pack("{sIsosb}", "time_ms", (json_int_t)now_ms, "items", items, "complete",
                     loads.is_complete);
}
