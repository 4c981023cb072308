/* Mirrors. A change returns once it is recorded; the status shows its progress. */
#include "client/admin/mirrors/mirrors.h"

#include <assert.h>

#include "services/http_api/handlers.h"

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
    const struct mirror_status *mirror =
        api_ready(exchange)
            ? admin_describe_mirror(exchange->client, exchange->arena, exchange->name)
            : NULL;
    if (mirror == NULL) {
        return NULL;
    }
    size_t items = (size_t)mirror->problems.count;
    EACH(topic, mirror->topics) {
        items += 1 + (has_partitions ? (size_t)topic->definition->partition_count : 0);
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
    return change(exchange, MIRROR_CREATE, read_definition(exchange, true));
}

json_t *api_alter_mirror(struct exchange *exchange)
{
    return change(exchange, MIRROR_ALTER, read_definition(exchange, false));
}

json_t *api_pause_mirror(struct exchange *exchange)
{
    return change(exchange, MIRROR_PAUSE, alter_mirror_request_default);
}

json_t *api_resume_mirror(struct exchange *exchange)
{
    return change(exchange, MIRROR_RESUME, alter_mirror_request_default);
}

json_t *api_promote_mirror(struct exchange *exchange)
{
    bool is_forced = api_flag(exchange, exchange->body, "force");
    return change(exchange, is_forced ? MIRROR_FORCE_PROMOTE : MIRROR_PROMOTE,
                  alter_mirror_request_default);
}

json_t *api_delete_mirror(struct exchange *exchange)
{
    return change(exchange, MIRROR_DELETE, alter_mirror_request_default);
}
