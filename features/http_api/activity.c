/* Live figures from the brokers' memory: load, waiting delayed records and rebalances. */
#include <assert.h>

#include "base/histogram.h"
#include "client/admin/extensions.h"
#include "features/http_api/handlers.h"

static json_t *load_of(const struct broker_load *load)
{
    const struct describe_load_response *figures = &load->figures;
    json_t *latency = json_array();
    assert(figures->error_code == KAFKA_NONE);
    EACH_FIELD(count, figures->produce_latency) {
        json_array_append_new(latency, json_integer(*count));
    }
    return json_pack(
        "{sisIsIsIsIsosIsosososI}", "id", load->id, "time_ms", (json_int_t)figures->time_ms,
        "records_in", (json_int_t)figures->records_in, "bytes_in", (json_int_t)figures->bytes_in,
        "bytes_out", (json_int_t)figures->bytes_out, "produce_latency", latency, "connections",
        (json_int_t)figures->connections, "resident_bytes", json_of_number(figures->resident_bytes),
        "disk_free_bytes", json_of_number(figures->disk_free_bytes), "disk_size_bytes",
        json_of_number(figures->disk_size_bytes), "kafka_original_bytes",
        (json_int_t)figures->pinned_bytes);
}

json_t *api_get_stats(struct exchange *exchange)
{
    struct broker_loads loads;
    if (!api_ready(exchange) || !admin_describe_load(exchange->client, exchange->arena, &loads)) {
        return NULL;
    }
    json_t *bounds = json_array();
    json_t *brokers = json_array();
    for (int i = 0; i < HISTOGRAM_BOUNDS; i++) {
        json_array_append_new(bounds, json_real(histogram_bounds_us[i] / 1000.0));
    }
    EACH(load, loads) {
        json_array_append_new(brokers, load_of(load));
    }
    return json_pack("{sososb}", "bounds_ms", bounds, "brokers", brokers, "complete",
                     loads.is_complete);
}

json_t *api_list_delayed(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct delayed_topics topics;
    if (!api_ready(exchange) || !admin_list_delayed(exchange->client, exchange->arena, &topics)) {
        return NULL;
    }
    EACH(topic, topics) {
        if (page_takes(&page, topic->name)) {
            page_add(&page, json_pack("{sosI}", "topic", json_of_string(topic->name), "waiting",
                                      (json_int_t)topic->waiting));
        }
    }
    return page_finish_partial(&page, topics.is_complete);
}

json_t *api_get_rebalance(struct exchange *exchange)
{
    struct group_rebalance last;
    if (!api_ready(exchange) ||
        !admin_describe_rebalance(exchange->client, exchange->arena, exchange->name, &last)) {
        return NULL;
    }
    return json_pack("{soso}", "time_ms", json_of_number(last.time_ms), "reason",
                     json_of_string(last.reason));
}
