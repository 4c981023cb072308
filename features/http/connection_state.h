/* The state of HTTP connections, private to connections.c and parked.c. */
#ifndef OTTLA_FEATURES_HTTP_CONNECTION_STATE_H
#define OTTLA_FEATURES_HTTP_CONNECTION_STATE_H

#include <assert.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <poll.h>

#include "base/list.h"
#include "features/http/body.h"
#include "features/http/connections.h"

struct http_connections {
    struct evhttp *http;
    struct evconnlistener *listener;
    int port;
    int idle_s;
    struct list all; /* least recently used first */
    int count;
    int aside_count; /* a part of those */
    int aside_max;
    int64_t min_deferred_bytes;
    bool is_adopting;
    uint64_t blocked_since_ms;  /* 0: it accepts connections */
    struct memory_pool *bodies; /* null: SLOTS_MIN are all */
    size_t used_slots;
    struct list paused;           /* connections that wait for a slot */
    struct event *tick;           /* runs while something is short, and during the drain */
    uint64_t drain_end_ms;        /* 0: it does not drain */
    struct tls_context *tls;      /* null: none */
    const struct config *proxies; /* null: no PROXY protocol */
    struct list draining;         /* relays of closed connections */
    http_request_handler *handle;
    void *context;
};

struct http_connection {
    struct list_link link;
    struct http_connections *owner;
    struct bufferevent *stream;       /* a reference, until the connection is adopted */
    struct evhttp_connection *evhttp; /* null until then */
    struct event *timer;              /* adopts it, and then is its deadline */
    struct evhttp_request *parked;
    const void *parked_key;
    struct tls_relay *relay;    /* null without TLS */
    struct proxy_reader *proxy; /* until the PROXY protocol header is read */
    char address[HTTP_ADDRESS_BYTES];
    struct list_link paused_link;
    size_t received_bytes; /* since the last response */
    uint64_t grace_end_ms;
    struct http_head head;
    uint64_t discard_end_ms; /* 0: its input is not discarded */
    bool has_lent_body;      /* of the current request */
    bool has_slot;
    bool is_busy; /* from the end of a request until its response is sent */
    bool has_served;
    bool is_aside;
};

/* Null for null. */
static inline struct http_connection *connection_of(struct list_link *link)
{
    return link != NULL ? container_of(link, struct http_connection, link) : NULL;
}

/* Searches go backwards, so that they do not pass the idle connections. */
static inline struct http_connection *previous_of(struct http_connection *connection)
{
    return &connection->link != list_first(&connection->owner->all)
               ? connection_of(connection->link.previous)
               : NULL;
}

/* Once it is adopted. */
static inline struct bufferevent *stream_of(const struct http_connection *connection)
{
    return evhttp_connection_get_bufferevent(connection->evhttp);
}

/* Whether its socket has one of these events of poll now. */
static inline bool has_event(const struct http_connection *connection, short events)
{
    struct pollfd socket = {bufferevent_getfd(stream_of(connection)), events};
    return poll(&socket, 1, 0) > 0;
}

/* Replaces the earlier one. */
static inline void set_deadline(struct http_connection *connection, int seconds)
{
    assert(connection->evhttp != NULL);
    event_add(connection->timer, &(struct timeval){.tv_sec = seconds});
}

/* The connection of a request that has no response yet. */
struct http_connection *http_connection_find(struct http_connections *connections,
                                             struct evhttp_request *request);

/* Returns its parked request, which must get a response. */
struct evhttp_request *http_connection_unpark(struct http_connection *connection);

#endif
