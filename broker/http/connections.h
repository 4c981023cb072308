/* HTTP connections, bounded in number, request size and time. libevent 2.1 bounds only the sizes.
 * Everything runs on the HTTP thread. */
#ifndef OTTLA_BROKER_HTTP_CONNECTIONS_H
#define OTTLA_BROKER_HTTP_CONNECTIONS_H

#include <stdbool.h>

struct event_base;
struct evhttp_request;
struct http_connections;
struct tls_context;
struct tls_stream;

enum {
    HTTP_ADDRESS_BYTES = 64,
    HTTP_MAX_CONNECTIONS = 64, /* one more closes the least recently used, so probes get in */
    HTTP_MAX_HEADER_BYTES = 16 * 1024,
    HTTP_MAX_BODY_BYTES = 1024 * 1024,
    HTTP_FIRST_REQUEST_S = 10, /* from the accept to the end of the first request */
    HTTP_NEXT_REQUEST_S = 30,  /* from one request to the end of the next */
};

/* Valid until the request has its response. */
struct http_origin {
    const char *address;          /* "IPv4:port" or "[IPv6]:port" */
    const struct tls_stream *tls; /* null: a plain connection */
};

typedef void http_request_handler(void *context, struct evhttp_request *request);

/* Accepts connections on the listening socket, which it takes over. With `tls`, they may be
 * TLS or plain ones. */
struct http_connections *http_connections_new(struct event_base *base, int fd,
                                              struct tls_context *tls, http_request_handler *handle,
                                              void *context);

/* Closes the socket and all connections. Null is allowed. */
void http_connections_free(struct http_connections *connections);

/* The connection of a request that has no response yet. */
struct http_origin http_request_origin(struct http_connections *connections,
                                       struct evhttp_request *request);

/* Whether any request is parked with the key. */
bool http_request_is_parked(struct http_connections *connections, const void *key);

/* For a handler that responds later. The request is dropped if its connection closes first. */
void http_request_park(struct http_connections *connections, struct evhttp_request *request,
                       const void *key);

/* Takes one request that was parked with the key; null if there is none. */
struct evhttp_request *http_request_unpark(struct http_connections *connections, const void *key);

#endif
