/* The slowest recent requests, and the recent changes. */
#include "client/admin/steering/recent.h"

#include "protocol/steering.h"
#include "features/http_api/handlers.h"

typedef bool lister(struct client *client, struct arena *arena, struct recent_filter filter,
                    struct recent_list *list);

static json_t *list_with(struct exchange *exchange, lister *list_recent, const char *topic)
{
    const struct recent_filter filter = {
        topic, api_query(exchange, "search"),
        (int32_t)api_query_number(exchange, "limit", 1, CHANGES_MAX_LISTED, RECENT_DEFAULT_LIMIT)};
    struct recent_list list;
    if (!api_ready(exchange) || !api_hold(exchange, (size_t)filter.limit * 3 * API_ITEM_BYTES) ||
        !list_recent(exchange->client, exchange->arena, filter, &list)) {
        return NULL;
    }
    return json_pack("{sosb}", "items", list.items, "complete", list.silent_nodes.count == 0);
}

json_t *api_list_slow_requests(struct exchange *exchange)
{
    return list_with(exchange, admin_list_slow_requests, api_query(exchange, "topic"));
}

json_t *api_list_changes(struct exchange *exchange)
{
    return list_with(exchange, admin_list_changes, NULL);
}
