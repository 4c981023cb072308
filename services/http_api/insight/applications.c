/* The applications, with their connections and rates. */
#include "client/admin/steering/applications.h"

#include "services/http_api/handlers.h"

json_t *api_list_applications(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct client_list clients;
    struct application_sums sums;
    if (!api_ready(exchange) ||
        !admin_list_applications(exchange->client, exchange->arena, page.search, &clients, &sums)) {
        return NULL;
    }
    EACH(sum, sums) {
        if (page_takes_key(&page, sum->key)) {
            page_add(&page, application_json(exchange->arena, sum));
            page.has_more = !api_hold(exchange, (size_t)APPLICATION_MAX_NAMES * API_ITEM_BYTES);
        }
    }
    return api_finish_clients(&page, &clients);
}
