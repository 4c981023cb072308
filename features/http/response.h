/* HTTP responses, with the headers that all of them have. */
#ifndef OTTLA_FEATURES_HTTP_RESPONSE_H
#define OTTLA_FEATURES_HTTP_RESPONSE_H

#include <stdbool.h>

#define HTTP_API_PREFIX "/api/v1"
#define HTTP_REGISTRY_PREFIX "/registry"
#define HTTP_REGISTRY_TYPE "application/vnd.schemaregistry.v1+json"
#define HTTP_PROXY_TYPE "application/vnd.kafka.v2+json"

enum { HTTP_SERVICE_MAX_LISTENERS = 4 };

/* The services below a path prefix. Each has its own threads. */
enum http_service {
    HTTP_SERVICE_API,
    HTTP_SERVICE_REGISTRY,
    HTTP_SERVICE_PROXY,
    HTTP_SERVICE_NONE
};

struct http_service_info {
    const char *name;
    const char *prefix; /* the REST Proxy's is internal: it is served only on ports of its own */
    const char *error_type;
    const char *listener_key; /* in a broker */
    const char *proxied_name; /* in ottla.proxy.protocol.listeners */
};

extern const struct http_service_info http_service_infos[HTTP_SERVICE_NONE];

/* Status codes that libevent does not name. */
enum {
    HTTP_CREATED = 201,
    HTTP_MULTI_STATUS = 207,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_CONFLICT = 409,
    HTTP_TOO_MANY_REQUESTS = 429,
};

struct buffer;
struct evbuffer;
struct evhttp_request;
struct memory_pool;

/* Moves the bytes to `body` without a copy. They are counted in `unsent`, and leave it once
 * sent. */
void http_response_add(struct evbuffer *body, struct buffer *bytes, struct memory_pool *unsent);

/* Sends what is in the request's output buffer; for HEAD, only its length. */
void http_respond(struct evhttp_request *request, int code, const char *content_type);

/* Sends and empties `part`, with status 200 before the first. http_respond then ends the
 * response. */
void http_respond_in_part(struct evhttp_request *request, const char *content_type,
                          struct evbuffer *part);
bool http_response_has_begun(const struct evhttp_request *request);

/* Sends one line of plain text. */
void http_respond_text(struct evhttp_request *request, int code, const char *line);

/* Sends an error: in a service's form to a request for that, and else as a line of text. The
 * message is UTF-8. */
void http_respond_error(struct evhttp_request *request, int code, const char *message);

/* Whether the request's path belongs to any service. */
bool http_is_for_api(struct evhttp_request *request);

/* Whether the client has sent a path of Redpanda's admin API. */
bool http_is_for_redpanda(struct evhttp_request *request);

/* The request's service. */
enum http_service http_service_of(struct evhttp_request *request);

/* Its path below that service's prefix. */
const char *http_service_path(struct evhttp_request *request);

/* Puts the service's prefix before the path, for a port that serves nothing else. */
void http_direct_to(struct evhttp_request *request, enum http_service service);

#endif
