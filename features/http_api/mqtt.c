/* MQTT clients, sessions and retained messages. The MQTT coordinator searches and pages them. */
#include <assert.h>
#include <string.h>

#include "messages/mqtt.h"
#include "protocol/mqtt/packet.h"
#include "protocol/mqtt/record.h"
#include "features/http_api/handlers.h"

enum list_kind { CLIENTS, SESSIONS, RETAINED, ONE_SESSION, ONE_RETAINED }; /* as in DescribeMqtt */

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

static bool describe(struct exchange *exchange, const struct describe_mqtt_request *request,
                     struct describe_mqtt_response *response)
{
    return api_ready(exchange) &&
           client_request(exchange->client, TO_ANY, API_DESCRIBE_MQTT, request, exchange->arena,
                          response) &&
           client_check(exchange->client, response->error_code, VIEW_NULL);
}

static json_t *not_found(struct exchange *exchange, enum list_kind kind)
{
    return api_fail(exchange, KAFKA_RESOURCE_NOT_FOUND, "MQTT %s %s has no %s.",
                    kind == RETAINED ? "topic" : "client", exchange->name,
                    kind == RETAINED   ? "retained message"
                    : kind == SESSIONS ? "session"
                                       : "connection");
}

static json_t *get(struct exchange *exchange, enum list_kind kind)
{
    const struct describe_mqtt_request request = {.kind =
                                                      kind == RETAINED ? ONE_RETAINED : ONE_SESSION,
                                                  .search = view_text(exchange->name),
                                                  .after = VIEW_EMPTY,
                                                  .limit = 1};
    struct describe_mqtt_response response;
    struct mqtt_message message;
    if (!describe(exchange, &request, &response) ||
        !api_hold(exchange, 4 * response.message.length)) {
        return NULL;
    }
    if (response.rows_count != 1) {
        return not_found(exchange, kind);
    }
    json_t *item = kind == RETAINED ? retained_json(response.rows) : session_json(response.rows);
    if (kind == RETAINED) {
        mqtt_data_decode(&mqtt_message_type, response.message, NULL, &message);
        json_object_set_new(item, "client_id", json_of_text(message.client_id));
        json_object_set_new(item, "payload_base64", json_of_bytes(message.payload));
    } else {
        json_object_set_new(
            item, "backlog",
            json_pack("{si si so sb sb}", "queued", response.queued, "in_flight",
                      response.in_flight, "oldest_ms",
                      unless_negative(response.queued > 0 ? response.oldest_ms : -1), "complete",
                      !response.has_more, "may_have_lost", response.may_have_lost));
    }
    return item;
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
    if (!describe(exchange, &request, &response)) {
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

static json_t *remove_one(struct exchange *exchange, enum list_kind kind)
{
    assert(exchange->name != NULL);
    const struct disconnect_mqtt_request request = {
        .client_id = kind == RETAINED ? VIEW_EMPTY : view_text(exchange->name),
        .ends_session = kind == SESSIONS,
        .retained_topic = kind == RETAINED ? view_text(exchange->name) : VIEW_NULL};
    struct disconnect_mqtt_response response;
    if (!api_ready(exchange) || !client_request(exchange->client, TO_ANY, API_DISCONNECT_MQTT,
                                                &request, exchange->arena, &response)) {
        return NULL;
    }
    if (response.error_code == KAFKA_RESOURCE_NOT_FOUND) {
        return not_found(exchange, kind);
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
    return remove_one(exchange, CLIENTS);
}

json_t *api_delete_mqtt_session(struct exchange *exchange)
{
    return remove_one(exchange, SESSIONS);
}

json_t *api_get_mqtt_session(struct exchange *exchange)
{
    return get(exchange, SESSIONS);
}

json_t *api_get_mqtt_retained(struct exchange *exchange)
{
    return get(exchange, RETAINED);
}

json_t *api_delete_mqtt_retained(struct exchange *exchange)
{
    return remove_one(exchange, RETAINED);
}
