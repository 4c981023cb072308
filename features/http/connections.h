/* HTTP connections, bounded in number, request size and time. libevent 2.1 bounds only the sizes.
 * Everything runs on the HTTP thread. */
#ifndef OTTLA_FEATURES_HTTP_CONNECTIONS_H
#define OTTLA_FEATURES_HTTP_CONNECTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct body_reader;
struct event_base;
struct evhttp_request;
struct http_connections;
struct memory_pool;
struct tls_context;
struct tls_stream;

enum {
    HTTP_ADDRESS_BYTES = 64,
    HTTP_MAX_CONNECTIONS = 64, /* one more closes an idle one; without one, the next ones wait */
    HTTP_MAX_SET_ASIDE = 1024, /* further ones, within 1/16 of the limit on open files */
    HTTP_MAX_HEADER_BYTES = 16 * 1024, /* with the URL, but without a bearer token */
    HTTP_MAX_HEAD_BYTES = 64 * 1024,   /* with that token */
    HTTP_MAX_BODY_BYTES = 1024 * 1024, /* that evhttp reads */
    HTTP_FIRST_REQUEST_S = 10,         /* from the accept to the end of the first request */
    HTTP_NEXT_REQUEST_S = 30, /* the default from one response to the end of the next request */
    HTTP_PARKED_S = 60,       /* after that, a parked request gets status 503 */
};

/* Valid until the request has its response. */
struct http_origin {
    const char *address;          /* "IPv4:port" or "[IPv6]:port" */
    const struct tls_stream *tls; /* null: a plain connection */
};

typedef void http_request_handler(void *context, struct evhttp_request *request);

/* Accepts connections on the listening socket, which it takes over. With `tls`, they may be
 * TLS or plain ones. Two large requests may be in memory at once, and more while `bodies`, which
 * may be null, has room. */
struct http_connections *http_connections_new(struct event_base *base, int fd,
                                              struct tls_context *tls, struct memory_pool *bodies,
                                              http_request_handler *handle, void *context);

/* Replaces HTTP_NEXT_REQUEST_S, rounded up to seconds. 0 changes nothing. */
void http_connections_set_idle(struct http_connections *connections, int32_t idle_ms);

/* From now on, a request reaches its handler before its body is read, and HTTP_MAX_BODY_BYTES does
 * not apply. After a response to a request with an unread body, the rest is discarded and the
 * connection closes. */
void http_connections_defer_bodies(struct http_connections *connections);

/* Rejects the parked requests, and ends the event loop once the responses are sent, or after a
 * second. */
void http_connections_drain(struct http_connections *connections);

/* How long new connections have been waiting because all others are in use; 0 if they are not. */
uint64_t http_connections_blocked_ms(const struct http_connections *connections);

/* The open connections. */
int http_connections_count(const struct http_connections *connections);

/* The port of the listening socket. */
int http_connections_port(const struct http_connections *connections);

/* Closes the socket and all connections. Null is allowed. */
void http_connections_free(struct http_connections *connections);

/* The connection of a request that has no response yet. */
struct http_origin http_request_origin(struct http_connections *connections,
                                       struct evhttp_request *request);

/* Whether the request's connection counts against HTTP_MAX_SET_ASIDE, if that has room, instead of
 * HTTP_MAX_CONNECTIONS. It holds until the next call for that connection. */
void http_request_set_aside(struct http_connections *connections, struct evhttp_request *request,
                            bool is_aside);

/* Lends the request's unread body to any thread. Its length is 0 if there is none. */
void http_request_lend_body(struct http_connections *connections, struct evhttp_request *request,
                            struct body_reader *reader);

/* Ends that loan for the request that is parked with the key, if it still is, and frees the
 * reader. */
void http_request_return_body(struct http_connections *connections, const void *key,
                              struct body_reader *reader);

/* The request that is parked with the key, or null. Its HTTP_PARKED_S start again. */
struct evhttp_request *http_request_renew(struct http_connections *connections, const void *key);

/* Whether any request is parked with the key. */
bool http_request_is_parked(struct http_connections *connections, const void *key);

/* Whether that request's client has closed its side of the connection, or the request is gone. A
 * client that has only finished sending may still read a response. */
bool http_request_is_abandoned(struct http_connections *connections, const void *key);

/* For a handler that responds later. The request is dropped if its connection closes first. */
void http_request_park(struct http_connections *connections, struct evhttp_request *request,
                       const void *key);

/* Takes one request that was parked with the key; null if there is none. */
struct evhttp_request *http_request_unpark(struct http_connections *connections, const void *key);

struct config;

/* Each connection must come from a trusted proxy, with a PROXY protocol header. */
void http_connections_expect_proxy(struct http_connections *connections,
                                   const struct config *config);

#endif
