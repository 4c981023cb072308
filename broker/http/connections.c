/* HTTP connections. evhttp reports a new connection only by asking for its bufferevent, so each
 * one is adopted right after that callback, before any of its bytes are read. */
#include "broker/http/connections.h"

#include <assert.h>
#include <errno.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/http/security/tls_relay.h"

enum {
    MAX_UNPARSED_BYTES = HTTP_MAX_BODY_BYTES + 4 * HTTP_MAX_HEADER_BYTES,
    MAX_SINGLE_WRITE_BYTES = 1024 * 1024,
    ALL_METHODS = 0xffff, /* the routes reject those that they do not take */
};

struct http_connections {
    struct evhttp *http;
    struct evconnlistener *listener;
    struct list all; /* least recently used first */
    int count;
    struct tls_context *tls; /* null: none */
    struct list draining;    /* relays of closed connections */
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
    struct tls_relay *relay; /* null without TLS */
    char address[HTTP_ADDRESS_BYTES];
};

static struct http_connection *connection_of(struct list_link *link)
{
    return link != NULL ? container_of(link, struct http_connection, link) : NULL;
}

static struct http_connection *next_of(struct http_connection *connection)
{
    return connection_of(list_next(&connection->owner->all, &connection->link));
}

static void forget(struct http_connection *connection)
{
    assert(connection->owner->count > 0);
    connection->owner->count--;
    list_remove(&connection->link);
    event_free(connection->timer);
    free(connection);
}

static void closed(struct evhttp_connection *evhttp, void *argument)
{
    struct http_connection *connection = argument;
    assert(connection->evhttp == evhttp);
    /* evhttp frees the request with the connection, unless it has detached it after an error. */
    if (connection->parked != NULL && evhttp_request_get_connection(connection->parked) != evhttp) {
        evhttp_request_free(connection->parked);
    }
    if (connection->relay != NULL) {
        tls_relay_drain(connection->relay, &connection->owner->draining, HTTP_MAX_CONNECTIONS);
    }
    forget(connection);
}

/* Frees the connection, and sends nothing more. */
static void cut_off(struct http_connection *connection)
{
    tls_relay_free(connection->relay);
    connection->relay = NULL;
    evhttp_connection_free(connection->evhttp);
}

/* As on the other listeners, an IPv4 client of a dual-stack socket has its IPv4 address. */
static void note_address(struct http_connection *connection)
{
    char *host = NULL;
    ev_uint16_t port = 0;
    evhttp_connection_get_peer(connection->evhttp, &host, &port);
    assert(host != NULL);
    host[strcspn(host, "%")] = '\0';
    if (strncmp(host, "::ffff:", strlen("::ffff:")) == 0 && strchr(host, '.') != NULL) {
        host += strlen("::ffff:");
    }
    (void)snprintf(connection->address, sizeof connection->address,
                   strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

static bool add_relay(struct http_connection *connection)
{
    struct bufferevent *stream = evhttp_connection_get_bufferevent(connection->evhttp);
    short enabled = bufferevent_get_enabled(stream);
    bufferevent_disable(stream, EV_READ | EV_WRITE);
    connection->relay = tls_relay_new(bufferevent_get_base(stream), connection->owner->tls,
                                      bufferevent_getfd(stream), connection->address);
    bufferevent_enable(stream, enabled);
    return connection->relay != NULL;
}

static void touch(struct http_connection *connection, int deadline_s)
{
    struct timeval wait = {.tv_sec = deadline_s};
    assert(connection->evhttp != NULL);
    event_add(connection->timer, &wait);
    list_remove(&connection->link);
    list_push_back(&connection->owner->all, &connection->link);
}

static void adopt(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    void *evhttp = NULL;
    assert(connection->evhttp == NULL && connection->parked == NULL);
    bufferevent_getcb(connection->stream, NULL, NULL, NULL, &evhttp);
    bufferevent_decref(connection->stream);
    evconnlistener_enable(owner->listener);
    if (evhttp == NULL) { /* evhttp could not set it up */
        forget(connection);
        return;
    }
    connection->evhttp = evhttp;
    evhttp_connection_set_closecb(evhttp, closed, connection);
    note_address(connection);
    if (owner->tls != NULL && !add_relay(connection)) {
        cut_off(connection);
        return;
    }
    touch(connection, HTTP_FIRST_REQUEST_S);
    struct http_connection *oldest = connection_of(list_first(&owner->all));
    if (owner->count > HTTP_MAX_CONNECTIONS && oldest->evhttp != NULL) {
        cut_off(oldest);
    }
}

static void timer_due(evutil_socket_t fd, short what, void *argument)
{
    struct http_connection *connection = argument;
    (void)fd;
    (void)what;
    if (connection->evhttp == NULL) {
        adopt(connection);
    } else {
        cut_off(connection);
    }
}

static struct bufferevent *accepted(struct event_base *base, void *argument)
{
    struct http_connections *owner = argument;
    struct http_connection *connection = memory_new_zero(1, sizeof *connection);
    connection->owner = owner;
    connection->stream = bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
    connection->timer = evtimer_new(base, timer_due, connection);
    bufferevent_incref(connection->stream);
    bufferevent_setwatermark(connection->stream, EV_READ, 0, MAX_UNPARSED_BYTES);
    bufferevent_set_max_single_write(connection->stream, MAX_SINGLE_WRITE_BYTES);
    list_push_back(&owner->all, &connection->link);
    owner->count++;
    evconnlistener_disable(owner->listener); /* one at a time, so that the limit holds */
    event_active(connection->timer, EV_TIMEOUT, 0);
    return connection->stream;
}

static struct http_connection *find(struct http_connections *connections,
                                    struct evhttp_request *request)
{
    struct http_connection *connection = connection_of(list_first(&connections->all));
    while (connection != NULL && connection->evhttp != evhttp_request_get_connection(request)) {
        connection = next_of(connection);
    }
    assert(connection != NULL);
    return connection;
}

/* evhttp reads no body after HEAD, TRACE or an unknown method, and would take it for a request. */
static bool has_unread_body(struct evhttp_request *request)
{
    const struct evkeyvalq *headers = evhttp_request_get_input_headers(request);
    const char *length = evhttp_find_header(headers, "Content-Length");
    int with_body =
        EVHTTP_REQ_GET | EVHTTP_REQ_POST | EVHTTP_REQ_PUT | EVHTTP_REQ_PATCH | EVHTTP_REQ_DELETE;
    return (evhttp_request_get_command(request) & with_body) == 0 &&
           ((length != NULL && strcmp(length, "0") != 0) ||
            evhttp_find_header(headers, "Transfer-Encoding") != NULL);
}

static void request_received(struct evhttp_request *request, void *argument)
{
    struct http_connections *connections = argument;
    touch(find(connections, request), HTTP_NEXT_REQUEST_S);
    if (has_unread_body(request)) {
        evhttp_add_header(evhttp_request_get_output_headers(request), "Connection", "close");
    }
    connections->handle(connections->context, request);
}

static void resume_accepting(evutil_socket_t fd, short what, void *listener)
{
    (void)fd;
    (void)what;
    evconnlistener_enable(listener);
}

/* Without a pause the loop would spin while the process is out of file descriptors. */
static void accept_failed(struct evconnlistener *listener, void *argument)
{
    struct timeval pause = {.tv_sec = 1};
    (void)argument;
    log_warn("http", "Cannot accept an HTTP connection: %s. Retrying in 1 s.", strerror(errno));
    evconnlistener_disable(listener);
    event_base_once(evconnlistener_get_base(listener), -1, EV_TIMEOUT, resume_accepting, listener,
                    &pause);
}

struct http_connections *http_connections_new(struct event_base *base, int fd,
                                              struct tls_context *tls, http_request_handler *handle,
                                              void *context)
{
    struct http_connections *connections = memory_new_zero(1, sizeof *connections);
    assert(fd >= 0 && handle != NULL);
    list_init(&connections->all);
    list_init(&connections->draining);
    connections->tls = tls;
    connections->handle = handle;
    connections->context = context;
    connections->http = evhttp_new(base);
    connections->listener =
        evconnlistener_new(base, NULL, NULL, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd);
    evconnlistener_set_error_cb(connections->listener, accept_failed);
    evhttp_set_max_headers_size(connections->http, HTTP_MAX_HEADER_BYTES);
    evhttp_set_max_body_size(connections->http, HTTP_MAX_BODY_BYTES);
    evhttp_set_allowed_methods(connections->http, ALL_METHODS);
    evhttp_set_bevcb(connections->http, accepted, connections);
    evhttp_set_gencb(connections->http, request_received, connections);
    evhttp_bind_listener(connections->http, connections->listener);
    return connections;
}

void http_connections_free(struct http_connections *connections)
{
    if (connections == NULL) {
        return;
    }
    evhttp_free(connections->http);
    tls_relay_free_all(&connections->draining);
    struct http_connection *connection = connection_of(list_first(&connections->all));
    while (connection != NULL) {
        struct http_connection *next = next_of(connection);
        assert(connection->evhttp == NULL); /* the loop ended before it was adopted */
        bufferevent_decref(connection->stream);
        forget(connection);
        connection = next;
    }
    assert(connections->count == 0);
    free(connections);
}

struct http_origin http_request_origin(struct http_connections *connections,
                                       struct evhttp_request *request)
{
    const struct http_connection *connection = find(connections, request);
    return (struct http_origin){connection->address, connection->relay != NULL
                                                         ? tls_relay_stream(connection->relay)
                                                         : NULL};
}

void http_request_park(struct http_connections *connections, struct evhttp_request *request,
                       const void *key)
{
    struct http_connection *connection = find(connections, request);
    assert(connection->parked == NULL); /* evhttp reads the next request after the response */
    connection->parked = request;
    connection->parked_key = key;
}

static struct http_connection *find_parked(struct http_connections *connections, const void *key)
{
    struct http_connection *connection = connection_of(list_first(&connections->all));
    while (connection != NULL && (connection->parked == NULL || connection->parked_key != key)) {
        connection = next_of(connection);
    }
    return connection;
}

bool http_request_is_parked(struct http_connections *connections, const void *key)
{
    return find_parked(connections, key) != NULL;
}

struct evhttp_request *http_request_unpark(struct http_connections *connections, const void *key)
{
    struct http_connection *connection = find_parked(connections, key);
    if (connection == NULL) {
        return NULL;
    }
    struct evhttp_request *request = connection->parked;
    connection->parked = NULL;
    return request;
}
