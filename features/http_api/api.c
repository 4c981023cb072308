/* The course of a request: its URL and body, its client, and the form of responses and errors. */
#include "features/http_api/api.h"

#include <assert.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/security/node_security.h"
#include "features/http_api/body.h"
#include "features/http_api/export.h"
#include "features/http_api/routes.h"
#include "client/util/text.h"

enum { CONNECT_TIMEOUT_MS = 3000, BACKOFF_MS = 20, BACKOFF_MAX_MS = 200 };

/* A client, which later requests of the same user reuse for its connections. */
struct session {
    struct client *client;
    struct client_proxy proxy; /* of the current request */
};

/* Percent-decodes a part of the URL, and complains about a zero byte. */
static const char *decode(struct exchange *exchange, const char *text, size_t length, bool is_query)
{
    size_t decoded_length;
    const char *part = text_of(exchange->arena, (struct view){(const uint8_t *)text, length});
    char *decoded = evhttp_uridecode(part, is_query, &decoded_length);
    assert(decoded != NULL);
    if (strlen(decoded) != decoded_length) {
        api_complain(exchange, "The URL has a zero byte.");
    }
    const char *copy = text_of(exchange->arena, view_text(decoded));
    free(decoded);
    return copy;
}

static void read_query(struct exchange *exchange)
{
    for (const char *at = exchange->call->query; *at != 0; at += *at == '&') {
        size_t length = strcspn(at, "&");
        size_t key_length = strcspn(at, "&=");
        size_t skipped = key_length + (key_length < length);
        const char *key = decode(exchange, at, key_length, true);
        int32_t count = exchange->query.count;
        if (length > 0) {
            props_set(exchange->arena, &exchange->query, key,
                      decode(exchange, at + skipped, length - skipped, true));
        }
        if (length > 0 && exchange->query.count == count) {
            api_complain(exchange, "The parameter \"%s\" is given twice.", key);
        }
        at += length;
    }
}

static int status_of(int code)
{
    switch (code) {
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_TRANSACTIONAL_ID_NOT_FOUND:
    case KAFKA_RESOURCE_NOT_FOUND:
    case KAFKA_DELEGATION_TOKEN_NOT_FOUND:
        return HTTP_NOTFOUND;
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    case KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED:
    case KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED:
    case KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH:
        return HTTP_FORBIDDEN;
    case KAFKA_TOPIC_ALREADY_EXISTS:
    case KAFKA_DUPLICATE_RESOURCE:
    case KAFKA_NON_EMPTY_GROUP:
    case KAFKA_INVALID_RECORD_STATE:
    case KAFKA_INVALID_TXN_STATE:
    case KAFKA_GROUP_SUBSCRIBED_TO_TOPIC:
    case KAFKA_SECURITY_DISABLED:
    case KAFKA_DELEGATION_TOKEN_AUTH_DISABLED:
        return HTTP_CONFLICT;
    case KAFKA_MESSAGE_TOO_LARGE:
    case KAFKA_RECORD_LIST_TOO_LARGE:
        return HTTP_ENTITYTOOLARGE;
    case KAFKA_THROTTLING_QUOTA_EXCEEDED:
        return HTTP_TOO_MANY_REQUESTS;
    case FAILURE_ARGUMENT:
        return HTTP_BADREQUEST;
    case KAFKA_UNKNOWN_SERVER_ERROR:
        return HTTP_INTERNAL;
    default:
        return code < 0 || kafka_error_is_retriable(code) ? HTTP_SERVUNAVAIL : HTTP_BADREQUEST;
    }
}

static json_t *error_of(struct http_api_call *call, int status, const char *code,
                        const char *message)
{
    assert(status >= HTTP_BADREQUEST);
    call->status = status;
    return json_pack("{s{ssso}}", "error", "code", code, "message", json_of_string(message));
}

static json_t *error_of_client(struct exchange *exchange)
{
    struct failure failure = client_failure(exchange->client);
    assert(failure.code != KAFKA_NONE);
    exchange->call->status = status_of(failure.code);
    return json_pack("{so}", "error", api_json_failure(failure));
}

static json_t *run(struct exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    struct view name;
    const struct route *route =
        route_find(call->is_for_redpanda ? redpanda_routes : api_routes, call->path, &name);
    if (route == NULL) {
        return error_of(call, HTTP_NOTFOUND, "NOT_FOUND",
                        call->is_for_redpanda ? "Ottla lacks this call of Redpanda's admin API."
                                              : "No such path; " HTTP_API_PREFIX
                                                "/openapi.json lists them.");
    }
    const struct route_method *method = route_method(route, exchange->arena, call->method);
    if (method == NULL) {
        call->allow = route->allow;
        return error_of(call, HTTP_BADMETHOD, "METHOD_NOT_ALLOWED",
                        text_format(exchange->arena, "This path takes %s.", route->allow));
    }
    if (call->is_read_only && strcmp(call->method, "GET") != 0) {
        return error_of(call, HTTP_FORBIDDEN, "READ_ONLY",
                        "This node changes nothing over HTTP: ottla.http.api.read.only is set.");
    }
    exchange->name = decode(exchange, (const char *)name.data, name.length, false);
    if (call->muted_s > 0) {
        return error_of(
            call, HTTP_TOO_MANY_REQUESTS, "THROTTLING_QUOTA_EXCEEDED",
            text_format(exchange->arena, "A quota is exceeded for another %d s.", call->muted_s));
    }
    read_query(exchange);
    bool has_body = api_read_body(exchange, method->body, route->path);
    json_t *result = has_body ? method->handle(exchange) : NULL;
    return result != NULL ? result : error_of_client(exchange);
}

static int connect_local(void *context)
{
    const struct exchange *exchange = context;
    return exchange->call->connect_local(exchange->call);
}

/* A response is in the channel's buffer and in an arena. Except for records, it is also decoded
 * and converted. A small one is always read, so that a change never loses its result. */
static bool admit_response(void *context, int api, size_t bytes, struct last_failure *failure)
{
    enum { SMALL_BYTES = 16 * 1024, FETCH_FACTOR = 2, DECODED_FACTOR = 10 };
    struct exchange *exchange = context;
    exchange->frame_bytes = bytes * (api == API_FETCH ? FETCH_FACTOR : DECODED_FACTOR);
    if (bytes <= SMALL_BYTES || api == API_PRODUCE || api_reserve(exchange, 0)) {
        return true;
    }
    exchange->frame_bytes = 0;
    *failure = *client_last_failure(exchange->client);
    return false;
}

static struct client *open_client(struct exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    struct session *session = call->session;
    if (session == NULL) {
        session = call->session = memory_new_zero(1, sizeof *session);
        const struct dial_security *dial =
            call->dial != NULL ? call->dial : &(struct dial_security){0};
        session->client =
            client_new(&(struct client_config){.bootstrap = {&session->proxy.self, 1},
                                               .client_id = "ottla-http",
                                               .request_timeout_ms = API_TIMEOUT_MS,
                                               .api_timeout_ms = API_TIMEOUT_MS,
                                               .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                               .backoff_ms = BACKOFF_MS,
                                               .backoff_max_ms = BACKOFF_MAX_MS,
                                               .tls = dial->tls,
                                               .sasl = dial->sasl,
                                               .mechanism = dial->mechanism,
                                               .interrupt_fd = call->interrupt_fd,
                                               .proxy = &session->proxy});
    }
    session->proxy = (struct client_proxy){{call->host, call->port}, connect_local,
                                           admit_response,           exchange,
                                           call->principal.user,     call->principal.address,
                                           call->incarnation,        call->principal.groups};
    return session->client;
}

static void free_session(void *session)
{
    client_free(((struct session *)session)->client);
    free(session);
}

static void handle(struct http_api_call *call)
{
    struct arena arena;
    array_arena_init(&arena);
    struct exchange exchange = {call, &arena, .taken = json_array()};
    exchange.client = open_client(&exchange);
    api_renew(&exchange);
    call->status = HTTP_OK;
    json_t *result = run(&exchange);
    if (call->is_for_redpanda && call->status != HTTP_OK) {
        json_object_update(result, json_object_get(result, "error"));
        json_object_set_new(result, "code", json_integer(call->status));
        json_object_del(result, "error");
    }
    if (call->content_type == NULL) {
        call->content_type = "application/json";
        buffer_free(&call->response); /* the records of a read that has failed */
        if (call->is_for_redpanda) {
            /* Health checks search the text, which has a space after each colon there. */
            char *text = json_dumps(result, 0);
            buffer_append(&call->response, text, strlen(text));
            free(text);
        } else {
            export_json(result, &call->response);
        }
        buffer_append(&call->response, "\n", 1);
    }
    call->delay_ms = client_throttle_ms(exchange.client);
    json_decref(result);
    json_decref(exchange.body);
    json_decref(exchange.taken);
    arena_free(&arena);
}

const struct http_api json_api = {handle, free_session};
