/* Backups. Creating one returns once it is queued; the status shows its progress. */
#include "client/admin/backups/backups.h"

#include <assert.h>

#include "services/http_api/handlers.h"

json_t *api_list_backups(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct list_backups_response response;
    if (!api_ready(exchange) || !admin_list_backups(exchange->client, exchange->arena, &response)) {
        return NULL;
    }
    for (int32_t i = 0; i < response.backups_count; i++) {
        if (page_takes(&page, text_of(exchange->arena, response.backups[i].name))) {
            page_add(&page, backup_json(&response.backups[i]));
        }
    }
    return page_finish(&page);
}

json_t *api_create_backup(struct exchange *exchange)
{
    struct start_backup_operation_request request = {.operation = VIEW_LITERAL("create")};
    return api_ready(exchange) &&
                   admin_start_backup_operation(exchange->client, exchange->arena, &request)
               ? json_object()
               : NULL;
}

json_t *api_get_backup_status(struct exchange *exchange)
{
    struct describe_backup_operations_response response;
    if (!api_ready(exchange) ||
        !admin_backup_status(exchange->client, exchange->arena, &response)) {
        return NULL;
    }
    assert(response.restores_count >= 0);
    return api_hold(exchange, (size_t)response.restores_count * API_ITEM_BYTES)
               ? backup_operations_json(&response)
               : NULL;
}
