/* Mirrors. A change returns once it is recorded; the status shows its progress. */
#include "client/admin/mirrors/mirrors.h"

#include <assert.h>

#include "features/http_api/handlers.h"

enum { CHECK_MS = 8000 };

json_t *api_list_mirrors(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct mirror_statuses mirrors;
    if (!api_ready(exchange) ||
        !admin_list_mirrors(exchange->client, exchange->arena, NULL, &mirrors)) {
        return NULL;
    }
    EACH(mirror, mirrors) {
        if (page_takes(&page, mirror->name)) {
            page_add(&page, mirror_summary_json(mirror));
        }
    }
    return page_finish(&page);
}

json_t *api_get_mirror(struct exchange *exchange)
{
    bool has_partitions = api_query_flag(exchange, "partitions");
    bool checks = api_query_flag(exchange, "check");
    if (!api_ready(exchange)) {
        return NULL;
    }
    const struct mirror_status *mirror =
        checks ? admin_check_mirror(exchange->client, exchange->arena, exchange->name, CHECK_MS)
               : admin_describe_mirror(exchange->client, exchange->arena, exchange->name);
    if (mirror == NULL) {
        return NULL;
    }
    size_t items = (size_t)mirror->problems.count + (size_t)mirror->findings->losses_count +
                   (size_t)mirror->findings->pending_count +
                   (size_t)mirror->findings->restarts_count;
    EACH(topic, mirror->topics) {
        items++;
        if (has_partitions) {
            items += (size_t)topic->definition->partition_count;
        }
    }
    return api_hold(exchange, items * API_ITEM_BYTES) ? mirror_status_json(mirror, has_partitions)
                                                      : NULL;
}

static json_t *change(struct exchange *exchange, const char *operation,
                      struct alter_mirror_request request)
{
    assert(request.settings.data != NULL);
    request.name = view_text(exchange->name);
    request.operation = view_text(operation);
    return api_ready(exchange) && admin_alter_mirror(exchange->client, exchange->arena, &request)
               ? json_object()
               : NULL;
}

static struct alter_mirror_request read_definition(struct exchange *exchange, bool is_new)
{
    json_t *body = exchange->body;
    struct alter_mirror_request request = alter_mirror_request_default;
    bool has_acls = json_is_boolean(json_object_get(body, "acls"));
    bool copies_acls = api_flag(exchange, body, "acls");
    json_t *settings = api_member(exchange, body, "settings", JSON_OBJECT, false);
    request.copies_acls = (int8_t)(has_acls ? copies_acls : -1);
    request.source = view_text(api_text(exchange, body, "source", is_new || settings != NULL));
    request.settings =
        mirror_settings_encode(exchange->arena, api_settings(exchange, settings, NULL));
    request.pattern = view_text(api_text(exchange, body, "pattern", false));
    request.throttle = api_number(exchange, body, "throttle_bytes", 0, INT64_MAX, -1);
    request.sync_interval_ms =
        (int32_t)api_number(exchange, body, "sync_interval_ms", 0, INT32_MAX, -1);
    return request;
}

json_t *api_create_mirror(struct exchange *exchange)
{
    exchange->name = api_text(exchange, exchange->body, "name", true);
    exchange->call->status = HTTP_CREATED;
    struct alter_mirror_request request = read_definition(exchange, true);
    request.keeps_identity = api_flag(exchange, exchange->body, "keep_identity");
    request.accepts_loss = api_flag(exchange, exchange->body, "accept_loss");
    return change(exchange, MIRROR_CREATE, request);
}

json_t *api_alter_mirror(struct exchange *exchange)
{
    struct alter_mirror_request request = read_definition(exchange, false);
    request.source_id = view_text(api_text(exchange, exchange->body, "source_id", false));
    return change(exchange, MIRROR_ALTER, request);
}

json_t *api_pause_mirror(struct exchange *exchange)
{
    return change(exchange, MIRROR_PAUSE, alter_mirror_request_default);
}

json_t *api_resume_mirror(struct exchange *exchange)
{
    struct alter_mirror_request request = alter_mirror_request_default;
    request.accepts_loss = api_query_flag(exchange, "accept_loss");
    return change(exchange, MIRROR_RESUME, request);
}

json_t *api_promote_mirror(struct exchange *exchange)
{
    bool is_forced = api_flag(exchange, exchange->body, "force");
    struct alter_mirror_request request = alter_mirror_request_default;
    request.accepts_loss = api_flag(exchange, exchange->body, "accept_loss") && !is_forced;
    return change(exchange, is_forced ? MIRROR_FORCE_PROMOTE : MIRROR_PROMOTE, request);
}

static bool leaves_nothing(struct exchange *exchange)
{
    struct client *client = exchange->client;
    const struct mirror_status *mirror =
        admin_describe_mirror(client, exchange->arena, exchange->name);
    if (mirror != NULL && mirror->topics.count > 0) {
        mirror = admin_check_mirror(client, exchange->arena, exchange->name, CHECK_MS);
    }
    if (mirror == NULL) {
        return false;
    }
    struct losses losses = mirror_left_behind(exchange->arena, mirror);
    return losses.count == 0 ||
           failure_set(client_last_failure(client), KAFKA_INVALID_REQUEST,
                       "Promote the mirror first, or accept the loss (accept_loss). %.*s%s",
                       VIEW_PRINT(losses.items[0]),
                       losses.count > 1 ? " More is left behind." : "");
}

json_t *api_delete_mirror(struct exchange *exchange)
{
    bool accepts_loss = api_query_flag(exchange, "accept_loss");
    return api_ready(exchange) && (accepts_loss || leaves_nothing(exchange))
               ? change(exchange, MIRROR_DELETE, alter_mirror_request_default)
               : NULL;
}
