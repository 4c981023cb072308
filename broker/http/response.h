/* HTTP responses, with the headers that all of them have. */
#ifndef OTTLA_BROKER_HTTP_RESPONSE_H
#define OTTLA_BROKER_HTTP_RESPONSE_H

#include <stdbool.h>

#define HTTP_API_PREFIX "/api/v1"

/* Status codes that libevent does not name. */
enum {
    HTTP_CREATED = 201,
    HTTP_MULTI_STATUS = 207,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_CONFLICT = 409,
    HTTP_TOO_MANY_REQUESTS = 429,
};

struct evhttp_request;

/* Sends what is in the request's output buffer; for HEAD, only its length. */
void http_respond(struct evhttp_request *request, int code, const char *content_type);

/* Sends one line of plain text. */
void http_respond_text(struct evhttp_request *request, int code, const char *line);

/* Sends an error: in the JSON API's form to a request for that, and else as a line of text. The
 * message is UTF-8. */
void http_respond_error(struct evhttp_request *request, int code, const char *message);

/* Whether the request's path belongs to the JSON API. */
bool http_is_for_api(struct evhttp_request *request);

#endif
