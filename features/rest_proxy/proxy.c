/* The life of the proxy, and the course of a request. */
#include "features/rest_proxy/proxy.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/rest_proxy/body.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/lookups.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v2/instances.h"
#include "features/registry/registry.h"

#define PROPERTIES "ottla.rest.proxy.properties"

static void open_session(struct rest_exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    struct rest_session *session =
        call->session != NULL ? call->session : rest_session_new(exchange);
    call->session = session;
    client_reset(session->client);
    client_settings(session->client)->auto_creates_topics = false;
    rest_session_attach(session, exchange);
    if (call->muted_s > 0) {
        task_fail(exchange->task, REST_TOO_MANY, "A quota is exceeded for another %d s.",
                  call->muted_s);
    }
}

static void run(struct task *task, void *context)
{
    struct rest_exchange *exchange = context;
    rest_handler *handler = rest_route(exchange);
    (void)task;
    if (handler != v2_produce && handler != v3_produce) {
        rest_read_body(exchange); /* before it takes a consumer instance */
    }
    if (exchange->parts[PART_GROUP] == NULL) { /* an instance has its own */
        open_session(exchange);
    }
    handler(exchange);
}

static void put_error(struct rest_exchange *exchange)
{
    int code = exchange->task->code;
    if (code == TASK_LIMIT) {
        code = exchange->shortage != 0 ? exchange->shortage : REST_TOO_LARGE;
    } else if (code == TASK_INVALID || (code == REST_UNPROCESSABLE && exchange->is_v3)) {
        code = REST_BAD_REQUEST;
    }
    exchange->call->status = code >= 1000 ? code / 100 : code;
    exchange->call->content_type = NULL;
    if (!exchange->has_results) {
        buffer_free(&exchange->call->response);
    }
    rest_put(exchange, "{'error_code':%d,'message':%s}", code, exchange->task->message);
    if (exchange->has_results) {
        rest_put(exchange, "\r\n");
    }
}

static const char *response_type(const struct rest_exchange *exchange)
{
    const char *accepted = exchange->call->accepted_type;
    bool wants_plain = strcasestr(accepted, "application/json") != NULL &&
                       strcasestr(accepted, "vnd.kafka") == NULL;
    return exchange->is_v3 || wants_plain ? "application/json" : HTTP_PROXY_TYPE;
}

static void handle(struct http_api_call *call)
{
    struct task task;
    struct task scratch;
    struct arena arena;
    struct rest_exchange exchange = {
        {.raise = rest_raise_meter}, call, call->service, &task, &scratch, &arena};
    rest_renew_time(&exchange);
    task_init(&task);
    task_init(&scratch);
    task.meter = scratch.meter = &exchange.meter;
    array_arena_init(&arena);
    call->status = REST_OK;
    if (!task_try(&task, run, &exchange)) {
        put_error(&exchange);
    }
    call->status = call->response.length > 0 ? call->status : REST_NO_CONTENT;
    call->content_type = call->content_type != NULL ? call->content_type : response_type(&exchange);
    rest_instance_release(&exchange);
    struct rest_session *session = call->session;
    if (session != NULL && session->exchange != NULL) {
        rest_session_detach(session);
        call->delay_ms = client_throttle_ms(session->client);
    }
    rest_end_body(&exchange);
    buffer_free(&exchange.encoded);
    task_free(&scratch);
    task_free(&task);
    arena_free(&arena);
}

static void close_proxy(void *service)
{
    struct rest_proxy *proxy = service;
    rest_instances_free(proxy->instances);
    lookup_cache_free(proxy->lookups);
    arena_free(&proxy->arena);
    free(proxy);
}

static struct rest_proxy *new_unconfigured(struct service_memory *memory)
{
    struct rest_proxy *proxy = memory_new_zero(1, sizeof *proxy);
    array_arena_init(&proxy->arena);
    proxy->lookups = lookup_cache_new();
    proxy->instances = rest_instances_new(&proxy->settings, memory);
    return proxy;
}

struct rest_proxy *rest_proxy_new(struct props *props, const struct client_config *client,
                                  struct service_memory *memory)
{
    struct rest_proxy *proxy = new_unconfigured(memory);
    const char *error =
        rest_settings_read(&proxy->arena, props, "http://localhost:8081", &proxy->settings);
    proxy->client = client;
    if (error != NULL) {
        log_error("rest", "%s.", error);
        close_proxy(proxy);
        return NULL;
    }
    return proxy;
}

static void *open_in_broker(const struct service_settings *given)
{
    struct rest_proxy *proxy = new_unconfigured(given->memory);
    struct arena *arena = &proxy->arena;
    struct props props = {0};
    const char *list = text_of(arena, given->proxy_properties);
    const char *error =
        *list == 0 || props_parse_list(arena, list, &props)
            ? rest_settings_read(arena, &props, "", &proxy->settings)
            : "Write KEY=VALUE,KEY=VALUE, with brackets around a value that has a comma";
    if (error != NULL) {
        log_error("config", PROPERTIES ": %s.", error);
        close_proxy(proxy);
        return NULL;
    }
    EACH(prop, props) {
        if (rest_setting_restricts_access(prop)) {
            log_error("config", PROPERTIES ": %s is not supported in a broker.", prop->key);
            close_proxy(proxy);
            return NULL;
        }
        if (!prop->is_used) {
            log_warn("config", PROPERTIES ": %s has no effect in a broker.", prop->key);
        }
    }
    proxy->registry = given->registry;
    if (proxy->settings.registry.urls.count == 0) {
        proxy->settings.registry = registry_external(proxy->registry);
    }
    return proxy;
}

static int32_t idle_ms(const void *service)
{
    const struct rest_settings *settings = &((const struct rest_proxy *)service)->settings;
    return settings->has_idle_ms ? settings->idle_ms : 0;
}

const struct http_api rest_proxy_api = {handle,
                                        rest_session_free,
                                        .open = open_in_broker,
                                        .close = close_proxy,
                                        .idle_ms = idle_ms,
                                        .reads_bodies = true};
