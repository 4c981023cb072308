/* Backups. An operation returns once it is queued; the status shows its progress. */
#include "client/admin/backups/backups.h"

#include <assert.h>

#include "services/http_api/handlers.h"

json_t *api_list_backups(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    const char *topic = api_query(exchange, "topic");
    struct list_backups_response response;
    if (!api_ready(exchange) ||
        !admin_list_backups(exchange->client, exchange->arena, topic, &response)) {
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

json_t *api_restore_topic(struct exchange *exchange)
{
    json_t *body = exchange->body;
    struct start_backup_operation_request request = {.operation = VIEW_LITERAL("restore")};
    char id[UUID_TEXT_LENGTH + 1];
    request.topic = view_text(api_text(exchange, body, "topic", true));
    request.new_name = view_text(api_text(exchange, body, "new_name", false));
    request.new_name = request.new_name.data != NULL ? request.new_name : request.topic;
    request.backup = view_text(api_text(exchange, body, "backup", false));
    request.folder = view_text(api_text(exchange, body, "folder", false));
    request.no_expiry = api_flag(exchange, body, "no_expiry");
    request.to_last_upload = api_flag(exchange, body, "last_upload");
    request.accepts_loss = api_flag(exchange, body, "accept_loss");
    request.is_dry_run = request.is_full = api_flag(exchange, body, "dry_run");
    if (!api_ready(exchange) ||
        !admin_start_backup_operation(exchange->client, exchange->arena, &request)) {
        return NULL;
    }
    uuid_text(request.id, id);
    return json_pack("{s:s}", "id", id);
}

json_t *api_get_backup_status(struct exchange *exchange)
{
    struct describe_backup_operations_response response;
    if (!api_ready(exchange) ||
        !admin_backup_status(exchange->client, exchange->arena, &response)) {
        return NULL;
    }
    assert(response.restores_count >= 0);
    size_t items = (size_t)response.restores_count;
    EACH_FIELD(operation, response.operations) {
        items += (size_t)operation->losses_count + (size_t)operation->notes_count;
    }
    return api_hold(exchange, items * API_ITEM_BYTES) ? backup_operations_json(&response) : NULL;
}
