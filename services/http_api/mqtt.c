/* MQTT clients, sessions and retained messages. The MQTT coordinator searches and pages them. */
#include <assert.h>
#include <string.h>

#include "messages/mqtt.h"
#include "protocol/mqtt/packet.h"
#include "services/http_api/handlers.h"

enum list_kind { CLIENTS, SESSIONS, RETAINED }; /* as in DescribeMqtt */

static json_t *unless_negative(int64_t number)
{
    return number < 0 ? json_null() : json_integer(number);
}

static json_t *session_json(const struct describe_mqtt_response_row *row)
{
    json_t *filters = json_array();
    EACH_FIELD(filter, row->filters) {
        json_array_append_new(filters, json_of_text(filter->text));
    }
    const char *version = row->version == MQTT_5 ? "5" : row->version == MQTT_3_1 ? "3.1" : "3.1.1";
    return json_pack("{so so so so ss sb sI so si so}", "client_id", json_of_text(row->name),
                     "user", json_of_text(row->user), "address", json_of_text(row->address), "node",
                     unless_negative(row->node), "version", version, "has_will", row->has_will,
                     "since_ms", (json_int_t)row->timestamp_ms, "expiry_seconds",
                     unless_negative(row->expiry_seconds), "subscription_count", row->size,
                     "subscriptions", filters);
}

static json_t *retained_json(const struct describe_mqtt_response_row *row)
{
    return json_pack("{so so si si sI so}", "topic", json_of_text(row->name), "user",
                     json_of_text(row->user), "qos", row->qos, "size_bytes", row->size,
                     "timestamp_ms", (json_int_t)row->timestamp_ms, "expiry_seconds",
                     unless_negative(row->expiry_seconds));
}

static json_t *list(struct exchange *exchange, enum list_kind kind)
{
    struct page page = api_page(exchange);
    const struct describe_mqtt_request request = {
        .kind = (int8_t)kind,
        .search = page.search != NULL ? view_text(page.search) : VIEW_EMPTY,
        .after = page.after != NULL ? view_text(page.after) : VIEW_EMPTY,
        .limit = (int32_t)page.limit};
    struct describe_mqtt_response response;
    assert(kind <= RETAINED);
    if (!api_ready(exchange) ||
        !client_request(exchange->client, TO_ANY, API_DESCRIBE_MQTT, &request, exchange->arena,
                        &response) ||
        !client_check(exchange->client, response.error_code, VIEW_NULL)) {
        return NULL;
    }
    EACH_FIELD(row, response.rows) {
        if (page_takes(&page, text_of(exchange->arena, row->name))) {
            page_add(&page, kind == RETAINED ? retained_json(row) : session_json(row));
        }
    }
    page.total = response.total;
    page.has_more |= response.has_more;
    return page_finish(&page);
}

static json_t *disconnect(struct exchange *exchange, bool ends_session)
{
    assert(exchange->name != NULL);
    const struct disconnect_mqtt_request request = {.client_id = view_text(exchange->name),
                                                    .ends_session = ends_session};
    struct disconnect_mqtt_response response;
    if (!api_ready(exchange) || !client_request(exchange->client, TO_ANY, API_DISCONNECT_MQTT,
                                                &request, exchange->arena, &response)) {
        return NULL;
    }
    if (response.error_code == KAFKA_RESOURCE_NOT_FOUND) {
        return api_fail(exchange, response.error_code, "MQTT client %s has no %s.", exchange->name,
                        ends_session ? "session" : "connection");
    }
    return client_check(exchange->client, response.error_code, VIEW_NULL) ? json_object() : NULL;
}

json_t *api_list_mqtt_clients(struct exchange *exchange)
{
    return list(exchange, CLIENTS);
}

json_t *api_list_mqtt_sessions(struct exchange *exchange)
{
    return list(exchange, SESSIONS);
}

json_t *api_list_mqtt_retained(struct exchange *exchange)
{
    return list(exchange, RETAINED);
}

json_t *api_disconnect_mqtt_client(struct exchange *exchange)
{
    return disconnect(exchange, false);
}

json_t *api_delete_mqtt_session(struct exchange *exchange)
{
    return disconnect(exchange, true);
}
