/* HTTP responses. */
#include "broker/http/response.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void http_respond(struct evhttp_request *request, int code, const char *content_type)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *body = evhttp_request_get_output_buffer(request);
    char length[sizeof "18446744073709551615"];
    assert(code >= HTTP_OK);
    snprintf(length, sizeof length, "%zu", evbuffer_get_length(body));
    evhttp_add_header(headers, "Content-Length", length);
    evhttp_add_header(headers, "Content-Type", content_type);
    evhttp_add_header(headers, "Cache-Control", "no-store");
    evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(headers, "Content-Security-Policy",
                      "default-src 'none'; frame-ancestors 'none'");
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

bool http_is_for_api(struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    size_t length = strlen(HTTP_API_PREFIX);
    return path != NULL && strncmp(path, HTTP_API_PREFIX, length) == 0 &&
           (path[length] == '/' || path[length] == 0);
}

void http_respond_error(struct evhttp_request *request, int code, const char *message)
{
    if (!http_is_for_api(request)) {
        http_respond_text(request, code, message);
        return;
    }
    const char *name = code == HTTP_UNAUTHORIZED  ? "UNAUTHORIZED"
                       : code == HTTP_FORBIDDEN   ? "FORBIDDEN"
                       : code == HTTP_SERVUNAVAIL ? "UNAVAILABLE"
                                                  : "INVALID_REQUEST";
    json_t *error = json_pack("{s{ssss}}", "error", "code", name, "message", message);
    char *text = json_dumps(error, JSON_COMPACT);
    assert(text != NULL);
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n", text);
    free(text);
    json_decref(error);
    http_respond(request, code, "application/json");
}
