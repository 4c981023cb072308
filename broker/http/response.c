/* HTTP responses. */
#include "broker/http/response.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <stdio.h>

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
