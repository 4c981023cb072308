/* The applications, with their connections and rates. */
#include "client/admin/steering/applications.h"

#include "features/http_api/handlers.h"

json_t *api_list_applications(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    static const char *const orders[] = {"name", "bytes_in", "bytes_out", NULL};
    int order = api_choice(exchange, "sort", api_query(exchange, "sort"), orders, 0);
    struct client_list clients;
    struct application_sums sums;
    if (!api_ready(exchange) ||
        !admin_list_applications(exchange->client, exchange->arena, page.search, &clients, &sums)) {
        return NULL;
    }
    struct ranked *ranks = ARRAY_NEW(exchange->arena, sums.count, struct ranked);
    for (int32_t i = 0; i < sums.count; i++) {
        const struct application_sum *sum = &sums.items[i];
        double rate = sum->last_minute[order == 1 ? CLIENT_BYTES_IN : CLIENT_BYTES_OUT];
        ranks[i] =
            (struct ranked){order == 0 ? sum->key : page_rank(&page, (int64_t)rate, sum->key), i};
    }
    array_sort(ranks, sums.count, sizeof *ranks, array_compare_names);
    EACH_OF(rank, ranks, sums.count) {
        if (page_takes_key(&page, rank->key)) {
            page_add(&page, application_json(exchange->arena, &sums.items[rank->index]));
            page.has_more = !api_hold(exchange, (size_t)APPLICATION_MAX_NAMES * API_ITEM_BYTES);
        }
    }
    return api_finish_clients(&page, &clients);
}
