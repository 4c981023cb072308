/* Backups. An operation returns once it is queued; the status shows its progress. */
#include "client/admin/backups/backups.h"

#include <assert.h>

#include "client/admin/backups/restored_offsets.h"
#include "io/clock.h"
#include "features/http_api/handlers.h"

json_t *api_list_backups(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    const struct list_backups_request request = {view_text(api_query(exchange, "topic")),
                                                 view_text(api_query(exchange, "backup"))};
    struct list_backups_response response;
    if (!api_ready(exchange) ||
        !admin_list_backups(exchange->client, exchange->arena, request, &response)) {
        return NULL;
    }
    for (int32_t i = 0; i < response.backups_count; i++) {
        if (page_takes(&page, text_of(exchange->arena, response.backups[i].name))) {
            page_add(&page, backup_json(&response.backups[i]));
        }
    }
    json_t *result = page_finish(&page);
    json_object_set_new(result, "has_store", json_boolean(response.url.data != NULL));
    if (request.backup.data != NULL) {
        json_object_set_new(result, "topic_names",
                            json_of_texts(response.topic_names, response.topic_names_count));
    }
    return result;
}

json_t *api_create_backup(struct exchange *exchange)
{
    struct start_backup_operation_request request = {.operation = VIEW_LITERAL("create")};
    return api_ready(exchange) &&
                   admin_start_backup_operation(exchange->client, exchange->arena, &request)
               ? json_object()
               : NULL;
}

/* The operation ends when the topic exists, before its records have arrived. */
static bool await_topic(struct exchange *exchange, struct uuid id, bool *exists)
{
    enum { POLL_MS = 50 };
    for (uint64_t end_ms = clock_monotonic_ms() + API_TIMEOUT_MS; clock_monotonic_ms() < end_ms;) {
        struct arena arena;
        struct describe_backup_operations_response status = {0};
        array_arena_init(&arena);
        bool is_read = admin_backup_status(exchange->client, &arena, &status);
        bool has_ended = false;
        EACH_FIELD(operation, status.operations) {
            if (uuid_equal(operation->id, id)) {
                has_ended = operation->is_done;
                *exists = has_ended && operation->error.length == 0;
            }
        }
        arena_free(&arena);
        if (!is_read || has_ended) {
            return is_read;
        }
        poll(NULL, 0, POLL_MS);
    }
    return api_fail(exchange, KAFKA_REQUEST_TIMED_OUT, "The restore has not begun within 10 s.");
}

static void restore_offsets(struct exchange *exchange,
                            const struct start_backup_operation_request *request, json_t *result)
{
    struct strings groups = {0};
    struct losses losses = {exchange->arena};
    bool exists = false;
    if (!await_topic(exchange, request->id, &exists) ||
        (exists &&
         !admin_restore_offsets(exchange->client, exchange->arena, request, &groups, &losses))) {
        losses_add(&losses, "Group offsets are missing: %s",
                   client_failure(exchange->client).message);
    }
    json_object_set_new(result, "groups",
                        json_of_texts(text_views(exchange->arena, groups), groups.count));
    json_object_set_new(result, "losses", json_of_texts(losses.items, losses.count));
    exchange->call->status = losses.count > 0 ? HTTP_MULTI_STATUS : exchange->call->status;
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
    bool has_chosen = json_is_boolean(json_object_get(body, "group_offsets"));
    request.wants_offsets = (api_flag(exchange, body, "group_offsets") ||
                             (!has_chosen && view_equal(request.topic, request.new_name))) &&
                            !request.is_dry_run;
    if (!api_ready(exchange) ||
        !admin_start_backup_operation(exchange->client, exchange->arena, &request)) {
        return NULL;
    }
    uuid_text(request.id, id);
    json_t *result = json_pack("{s:s}", "id", id);
    if (request.wants_offsets) {
        restore_offsets(exchange, &request, result);
    }
    return result;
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
