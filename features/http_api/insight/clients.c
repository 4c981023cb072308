/* The clients' connections and errors, and the use of a topic. */
#include "client/admin/steering/clients.h"

#include "client/admin/steering/topic_use.h"
#include "features/http_api/handlers.h"

static struct describe_clients_request read_filter(struct exchange *exchange)
{
    struct describe_clients_request filter = describe_clients_request_default;
    int state = api_choice(exchange, "state", api_query(exchange, "state"), client_state_names, 0);
    filter.states = (int8_t)(CLIENTS_OPEN + state);
    filter.user = view_text(api_query(exchange, "user"));
    filter.client_id = view_text(api_query(exchange, "client_id"));
    filter.group = view_text(api_query(exchange, "group"));
    filter.topic = view_text(api_query(exchange, "topic"));
    filter.only_producers = api_query_flag(exchange, "producers");
    filter.only_errors = api_query_flag(exchange, "errors");
    filter.partition = (int32_t)api_query_number(exchange, "partition", 0, INT32_MAX, -1);
    filter.offset = api_query_number(exchange, "offset", 0, INT64_MAX, -1);
    if ((filter.partition >= 0) != (filter.offset >= 0) ||
        (filter.offset >= 0 && filter.topic.data == NULL)) {
        api_complain(exchange, "A record needs \"topic\", \"partition\" and \"offset\".");
    }
    return filter;
}

json_t *api_finish_clients(struct page *page, const struct client_list *clients)
{
    json_t *result =
        page_finish_partial(page, clients->silent_nodes.count == 0 && clients->omitted == 0);
    json_t *hints = json_array();
    EACH(hint, clients->hints) {
        json_array_append_new(hints, json_of_string(*hint));
    }
    json_object_set_new(result, "hints", hints);
    return result;
}

json_t *api_list_clients(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct describe_clients_request filter = read_filter(exchange);
    enum client_order order = api_choice(exchange, "sort", api_query(exchange, "sort"),
                                         client_order_names, CLIENTS_BY_NAME);
    struct client_list clients;
    filter.search = view_text(page.search);
    if (!api_ready(exchange) ||
        !admin_list_clients(exchange->client, exchange->arena, filter, order, &clients)) {
        return NULL;
    }
    EACH(listed, clients) {
        if (page_takes_key(&page, listed->key)) {
            page_add(&page, listed_client_json(listed));
            page.has_more =
                !api_hold(exchange, (size_t)(listed->facts->topics_count + 1) * API_ITEM_BYTES / 2);
        }
    }
    return api_finish_clients(&page, &clients);
}

json_t *api_list_client_errors(struct exchange *exchange)
{
    struct client_list clients;
    if (!api_ready(exchange) ||
        !admin_list_clients(exchange->client, exchange->arena, describe_clients_request_default,
                            CLIENTS_BY_NAME, &clients)) {
        return NULL;
    }
    return json_pack("{sosb}", "items", client_errors_json(&clients), "complete",
                     clients.silent_nodes.count == 0);
}

json_t *api_get_topic_use(struct exchange *exchange)
{
    if (!api_ready(exchange) || api_topic(exchange) == NULL) {
        return NULL;
    }
    struct topic_uses uses =
        admin_topic_uses(exchange->client, exchange->arena, &(struct strings){&exchange->name, 1});
    const struct topic_use unknown = {.written_ms = -1, .read_ms = -1, .kept_ms = -1};
    const struct topic_use *use = uses.count > 0 ? uses.items : &unknown;
    return json_pack("{sososososb}", "disk_limit_keeps_ms", json_of_number(use->kept_ms),
                     "last_written_ms", json_of_number(use->written_ms), "last_read_ms",
                     json_of_number(use->read_ms), "holds", topic_holds_json(use), "complete",
                     uses.is_complete);
}
