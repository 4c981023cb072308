/* HTTP responses. */
#include "features/http/response.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "features/http/connections.h"
#include "io/service_memory.h"

static void body_sent(const void *bytes, size_t length, void *unsent)
{
    memory_pool_remove(unsent, length);
    free((void *)(uintptr_t)bytes); // NOLINT(performance-no-int-to-ptr): evbuffer adds the const
}

void http_response_add(struct evbuffer *body, struct buffer *bytes, struct memory_pool *unsent)
{
    if (bytes->length > 0) {
        evbuffer_add_reference(body, bytes->data, bytes->length, body_sent, unsent);
        *bytes = (struct buffer){0};
    }
}

static void add_headers(struct evkeyvalq *headers, const char *content_type)
{
    evhttp_add_header(headers, "Content-Type", content_type);
    evhttp_add_header(headers, "Cache-Control", "no-store");
    evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(headers, "Content-Security-Policy",
                      "default-src 'none'; frame-ancestors 'none'");
}

bool http_response_has_begun(const struct evhttp_request *request)
{
    return evhttp_request_get_response_code(request) != 0;
}

void http_respond_in_part(struct evhttp_request *request, const char *content_type,
                          struct evbuffer *part)
{
    if (!http_response_has_begun(request)) {
        add_headers(evhttp_request_get_output_headers(request), content_type);
        evhttp_send_reply_start(request, HTTP_OK, NULL);
    }
    evhttp_send_reply_chunk(request, part);
}

void http_respond(struct evhttp_request *request, int code, const char *content_type)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *body = evhttp_request_get_output_buffer(request);
    char length[sizeof "18446744073709551615"];
    assert(code >= HTTP_OK);
    if (http_response_has_begun(request)) {
        evhttp_send_reply_chunk(request, body);
        evhttp_send_reply_end(request);
        return;
    }
    snprintf(length, sizeof length, "%zu", evbuffer_get_length(body));
    evhttp_add_header(headers, "Content-Length", length);
    add_headers(headers, content_type);
    if (evhttp_request_get_command(request) == EVHTTP_REQ_HEAD) {
        evbuffer_drain(body, evbuffer_get_length(body)); /* libevent 2.1 would send it */
    }
    evhttp_send_reply(request, code, NULL, NULL);
}

void http_respond_text(struct evhttp_request *request, int code, const char *line)
{
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n", line);
    http_respond(request, code, "text/plain; charset=utf-8");
}

enum { PREFIX_MAX_BYTES = 16 };

const struct http_service_info http_service_infos[] = {
    [HTTP_SERVICE_API] = {"HTTP API", HTTP_API_PREFIX, "application/json", "ottla.http.listener",
                          "HTTP"},
    [HTTP_SERVICE_REGISTRY] = {"Schema Registry", HTTP_REGISTRY_PREFIX, HTTP_REGISTRY_TYPE,
                               "ottla.schema.registry.listener", "SCHEMA_REGISTRY"},
    [HTTP_SERVICE_PROXY] = {"REST Proxy", "/rest-proxy", HTTP_PROXY_TYPE,
                            "ottla.rest.proxy.listener", "REST_PROXY"},
};

enum http_service http_service_of(struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    for (int service = 0; path != NULL && service < HTTP_SERVICE_NONE; service++) {
        size_t length = strlen(http_service_infos[service].prefix);
        if (strncmp(path, http_service_infos[service].prefix, length) == 0 &&
            (path[length] == '/' || path[length] == 0)) {
            return service;
        }
    }
    return HTTP_SERVICE_NONE;
}

const char *http_service_path(struct evhttp_request *request)
{
    enum http_service service = http_service_of(request);
    assert(service != HTTP_SERVICE_NONE);
    return evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request)) +
           strlen(http_service_infos[service].prefix);
}

bool http_is_for_api(struct evhttp_request *request)
{
    return http_service_of(request) != HTTP_SERVICE_NONE;
}

bool http_is_for_redpanda(struct evhttp_request *request)
{
    return strncmp(evhttp_request_get_uri(request), "/v1/", strlen("/v1/")) == 0;
}

void http_direct_to(struct evhttp_request *request, enum http_service service)
{
    /* libevent takes the first segment of "//a/b" for a host. */
    const char *target = evhttp_request_get_uri(request);
    const char *path = *target == '/' ? target : evhttp_uri_get_path(request->uri_elems);
    char moved[HTTP_MAX_HEADER_BYTES + PREFIX_MAX_BYTES];
    path = path != NULL ? path + strspn(path, "/") : "";
    snprintf(moved, sizeof moved, "%s/%.*s", http_service_infos[service].prefix,
             (int)strcspn(path, "?#"), path);
    evhttp_uri_set_flags(request->uri_elems, EVHTTP_URI_NONCONFORMANT);
    evhttp_uri_set_path(request->uri_elems, moved);
    assert(http_service_of(request) == service);
}

void http_respond_error(struct evhttp_request *request, int code, const char *message)
{
    enum http_service service = http_service_of(request);
    if (service == HTTP_SERVICE_NONE) {
        http_respond_text(request, code, message);
        return;
    }
    const char *name = code == HTTP_UNAUTHORIZED  ? "UNAUTHORIZED"
                       : code == HTTP_FORBIDDEN   ? "FORBIDDEN"
                       : code == HTTP_SERVUNAVAIL ? "UNAVAILABLE"
                                                  : "INVALID_REQUEST";
    json_t *error = service != HTTP_SERVICE_API
                        ? json_pack("{siss}", "error_code", code, "message", message)
                        : json_pack("{s{ssss}}", "error", "code", name, "message", message);
    char *text = json_dumps(error, JSON_COMPACT);
    assert(text != NULL);
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n", text);
    free(text);
    json_decref(error);
    http_respond(request, code, http_service_infos[service].error_type);
}
