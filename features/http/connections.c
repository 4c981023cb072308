/* HTTP connections. evhttp reports a new connection only by asking for its bufferevent, so each
 * one is adopted right after that callback, before any of its bytes are read.
 *
 * A request beyond 32 KiB needs one of a few slots, and is not read further until it has one. When
 * connections or slots run out, only a connection that waits for its client is closed. */
#include "features/http/connections.h"

#include <assert.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/list.h"
#include "base/memory.h"
#include "features/http/body.h"
#include "features/http/connection_state.h"
#include "features/http/response.h"
#include "features/http/security/tls_relay.h"
#include "broker/net/proxy/reader.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/service_memory.h"

enum {
    MAX_UNPARSED_BYTES = HTTP_MAX_BODY_BYTES + HTTP_MAX_HEAD_BYTES + 3 * HTTP_MAX_HEADER_BYTES,
    MAX_SINGLE_WRITE_BYTES = 1024 * 1024,
    ALL_METHODS = 0xffff, /* the routes reject those that they do not take */
    SMALL_REQUEST_BYTES = 2 * HTTP_MAX_HEADER_BYTES,
    SLOTS_MIN = 2,
    PROGRESS_BYTES = 4096, /* fewer do not keep a connection open */
    TICK_US = 20000,
    DRAIN_MS = 1000,
    DISCARD_IDLE_S = 2,
    ASIDE_FILES_PART = 16,
};

/* How long a connection is safe from eviction after each event. */
enum { GRACE_MIN_MS = 250, GRACE_IDLE_MS = 500, GRACE_READING_MS = 2000, GRACE_WRITING_MS = 5000 };

static struct http_connection *next_of(struct http_connection *connection)
{
    return connection_of(list_next(&connection->owner->all, &connection->link));
}

static int ordinary_count(const struct http_connections *owner)
{
    assert(owner->aside_count >= 0 && owner->aside_count <= owner->count);
    return owner->count - owner->aside_count;
}

static void extend_grace(struct http_connection *connection, uint64_t ms)
{
    uint64_t end_ms = clock_monotonic_ms() + ms;
    connection->grace_end_ms =
        end_ms > connection->grace_end_ms ? end_ms : connection->grace_end_ms;
}

static void schedule_tick(struct http_connections *owner)
{
    if (!evtimer_pending(owner->tick, NULL)) {
        evtimer_add(owner->tick, &(struct timeval){.tv_usec = TICK_US});
    }
}

/* One connection beyond the limit is served, so that a health probe need not wait for room. */
static void update_listener(struct http_connections *owner)
{
    if (ordinary_count(owner) > HTTP_MAX_CONNECTIONS) {
        owner->blocked_since_ms =
            owner->blocked_since_ms != 0 ? owner->blocked_since_ms : clock_monotonic_ms();
        schedule_tick(owner);
    } else if (owner->listener != NULL && !owner->is_adopting) {
        owner->blocked_since_ms = 0;
        evconnlistener_enable(owner->listener);
    }
}

/* Slots --------------------------------------------------------------------------------------- */

static bool take_slot(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    struct memory_pool *bodies = owner->bodies;
    assert(!connection->has_slot);
    connection->has_slot =
        owner->used_slots < SLOTS_MIN ||
        (bodies != NULL && bodies->used_bytes + HTTP_MAX_BODY_BYTES <= memory_pool_limit(bodies));
    owner->used_slots += connection->has_slot;
    if (connection->has_slot && bodies != NULL) {
        memory_pool_add(bodies, HTTP_MAX_BODY_BYTES);
    }
    return connection->has_slot;
}

static void take_slot_or_pause(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    if (list_is_empty(&owner->paused) && take_slot(connection)) {
        return;
    }
    bufferevent_disable(stream_of(connection), EV_READ);
    event_del(connection->timer);
    list_push_back_once(&owner->paused, &connection->paused_link);
    schedule_tick(owner);
}

static void stop_waiting_for_slot(struct http_connection *connection)
{
    list_unlink(&connection->paused_link);
}

static void resume_paused(struct http_connections *owner)
{
    for (struct list_link *link; (link = list_first(&owner->paused)) != NULL;) {
        struct http_connection *next = container_of(link, struct http_connection, paused_link);
        if (!take_slot(next)) {
            return;
        }
        list_remove(link);
        extend_grace(next, GRACE_READING_MS);
        set_deadline(next, HTTP_NEXT_REQUEST_S);
        bufferevent_enable(stream_of(next), EV_READ);
    }
}

static void release_slot(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    if (!connection->has_slot) {
        return;
    }
    connection->has_slot = false;
    owner->used_slots--;
    if (owner->bodies != NULL) {
        memory_pool_remove(owner->bodies, HTTP_MAX_BODY_BYTES);
    }
    resume_paused(owner);
}

/* A Kafka request starts with a zero byte and need not contain a line end, for which evhttp would
 * wait. With one, the client gets status 400 at once and can tell that the port is wrong. */
static void end_kafka_request(struct evbuffer *input)
{
    uint8_t first = 1;
    if (evbuffer_copyout(input, &first, 1) == 1 && first == 0) {
        evbuffer_add(input, "\r\n", 2);
    }
}

static void input_changed(struct evbuffer *input, const struct evbuffer_cb_info *change,
                          void *argument)
{
    struct http_connection *connection = argument;
    size_t before = connection->received_bytes;
    if (change->n_added == 0) {
        return;
    }
    if (connection->discard_end_ms != 0) {
        evbuffer_drain(input, evbuffer_get_length(input));
        set_deadline(connection,
                     clock_monotonic_ms() < connection->discard_end_ms ? DISCARD_IDLE_S : 0);
        return;
    }
    http_head_scan(&connection->head, input, connection->owner->min_deferred_bytes);
    connection->received_bytes += change->n_added;
    if (before / PROGRESS_BYTES != connection->received_bytes / PROGRESS_BYTES) {
        extend_grace(connection, GRACE_READING_MS);
    } else if (before == 0) {
        extend_grace(connection, connection->has_served ? GRACE_READING_MS : GRACE_MIN_MS);
    }
    if (connection->received_bytes > SMALL_REQUEST_BYTES && !connection->has_slot &&
        !connection->is_busy) {
        take_slot_or_pause(connection);
    }
    if (before == 0 && !connection->has_served) {
        end_kafka_request(input);
    }
}

static void output_changed(struct evbuffer *output, const struct evbuffer_cb_info *change,
                           void *argument)
{
    struct http_connection *connection = argument;
    (void)output;
    extend_grace(connection, GRACE_WRITING_MS);
    if (change->n_deleted > 0 && connection->has_lent_body && connection->parked == NULL) {
        set_deadline(connection, connection->owner->idle_s);
    }
}

/* Life cycle ---------------------------------------------------------------------------------- */

static void forget(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    assert(owner->count > 0);
    owner->count--;
    owner->aside_count -= connection->is_aside;
    list_remove(&connection->link);
    stop_waiting_for_slot(connection);
    release_slot(connection);
    proxy_reader_free(connection->proxy);
    event_free(connection->timer);
    free(connection);
    update_listener(owner);
}

static void closed(struct evhttp_connection *evhttp, void *argument)
{
    struct http_connection *connection = argument;
    assert(connection->evhttp == evhttp);
    evbuffer_remove_cb(bufferevent_get_input(stream_of(connection)), input_changed, connection);
    evbuffer_remove_cb(bufferevent_get_output(stream_of(connection)), output_changed, connection);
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

static bool add_relay(struct http_connection *connection)
{
    struct bufferevent *stream = stream_of(connection);
    short enabled = bufferevent_get_enabled(stream);
    bufferevent_disable(stream, EV_READ | EV_WRITE);
    connection->relay = tls_relay_new(bufferevent_get_base(stream), connection->owner->tls,
                                      bufferevent_getfd(stream), connection->address);
    bufferevent_enable(stream, enabled);
    return connection->relay != NULL;
}

/* Time in the listen backlog counts, so that a queue of silent connections passes quickly. */
static uint64_t first_grace_ms(const struct http_connection *connection)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof info;
    (void)getsockopt(bufferevent_getfd(stream_of(connection)), IPPROTO_TCP, TCP_INFO, &info,
                     &length);
    return info.tcpi_last_data_recv < GRACE_READING_MS - GRACE_MIN_MS
               ? GRACE_READING_MS - info.tcpi_last_data_recv
               : GRACE_MIN_MS;
}

static bool waits_for_client(const struct http_connection *connection)
{
    return connection->evhttp != NULL && connection->parked == NULL &&
           !list_contains(&connection->paused_link) &&
           (connection->is_busy || !has_event(connection, POLLIN));
}

/* Closes the least recently used connection whose client has let its grace time pass. */
static void evict(struct http_connections *owner, bool for_slot)
{
    uint64_t now_ms = clock_monotonic_ms();
    for (struct http_connection *at = connection_of(list_first(&owner->all)); at != NULL;
         at = next_of(at)) {
        if ((for_slot ? at->has_slot : !at->is_aside) && now_ms >= at->grace_end_ms &&
            waits_for_client(at)) {
            evhttp_connection_free(at->evhttp);
            return;
        }
    }
}

/* Starts to read requests. A null client closes the connection. */
static void serve(void *context, const struct sockaddr_storage *client)
{
    struct http_connection *connection = context;
    if (connection->proxy != NULL) {
        proxy_reader_free(connection->proxy);
        connection->proxy = NULL;
        bufferevent_enable(stream_of(connection), EV_READ);
    }
    if (client != NULL) {
        peer_address_print(client, connection->address);
    }
    if (client == NULL || (connection->owner->tls != NULL && !add_relay(connection))) {
        cut_off(connection);
    } else {
        set_deadline(connection, HTTP_FIRST_REQUEST_S);
    }
}

static void find_client(struct http_connection *connection)
{
    struct bufferevent *stream = stream_of(connection);
    struct sockaddr_storage peer = {0};
    int fd = bufferevent_getfd(stream);
    if (connection->owner->proxies == NULL) {
        bool is_open = getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
        serve(connection, is_open ? &peer : NULL);
        return;
    }
    bufferevent_disable(stream, EV_READ);
    connection->proxy = proxy_reader_start(bufferevent_get_base(stream), connection->owner->proxies,
                                           fd, serve, connection);
    if (connection->proxy == NULL) {
        cut_off(connection);
    }
}

static void adopt(struct http_connection *connection)
{
    struct http_connections *owner = connection->owner;
    void *evhttp = NULL;
    assert(connection->evhttp == NULL && connection->parked == NULL);
    bufferevent_getcb(connection->stream, NULL, NULL, NULL, &evhttp);
    bufferevent_decref(connection->stream);
    owner->is_adopting = false;
    if (evhttp == NULL) { /* evhttp could not set it up */
        forget(connection);
        return;
    }
    connection->evhttp = evhttp;
    evhttp_connection_set_closecb(evhttp, closed, connection);
    evbuffer_add_cb(bufferevent_get_input(stream_of(connection)), input_changed, connection);
    evbuffer_add_cb(bufferevent_get_output(stream_of(connection)), output_changed, connection);
    extend_grace(connection, first_grace_ms(connection));
    find_client(connection);
    if (ordinary_count(owner) > HTTP_MAX_CONNECTIONS) {
        evict(owner, false);
    }
    update_listener(owner);
}

/* While connections are short, each response frees one. A client that is told so does not send its
 * next request into a connection that is being closed. */
static void prepare_response(struct http_connection *connection, struct evhttp_request *request,
                             bool must_close)
{
    const struct http_connections *owner = connection->owner;
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    set_deadline(connection, connection->owner->idle_s);
    must_close |= connection->head.body_length != 0;
    if ((must_close || ordinary_count(owner) >= HTTP_MAX_CONNECTIONS || owner->drain_end_ms != 0) &&
        evhttp_find_header(headers, "Connection") == NULL) {
        evhttp_add_header(headers, "Connection", "close");
    }
}

struct evhttp_request *http_connection_unpark(struct http_connection *connection)
{
    struct evhttp_request *request = connection->parked;
    connection->parked = NULL;
    prepare_response(connection, request, false);
    return request;
}

static void timer_due(evutil_socket_t fd, short what, void *argument)
{
    struct http_connection *connection = argument;
    (void)fd;
    (void)what;
    if (connection->evhttp == NULL) {
        adopt(connection);
    } else if (connection->parked != NULL && !http_response_has_begun(connection->parked)) {
        http_respond_error(http_connection_unpark(connection), HTTP_SERVUNAVAIL,
                           "The request has timed out.");
    } else {
        cut_off(connection);
    }
}

static void drain(struct http_connections *owner)
{
    struct http_connection *next;
    for (struct http_connection *at = connection_of(list_first(&owner->all)); at != NULL;
         at = next) {
        next = next_of(at);
        if (at->parked != NULL) {
            http_respond_error(http_connection_unpark(at), HTTP_SERVUNAVAIL,
                               "The node is stopping.");
        } else if (!at->is_busy && at->received_bytes == 0 && waits_for_client(at)) {
            evhttp_connection_free(at->evhttp);
        }
    }
    if ((owner->count == 0 && list_is_empty(&owner->draining)) ||
        clock_monotonic_ms() >= owner->drain_end_ms) {
        event_base_loopbreak(event_get_base(owner->tick));
    }
}

static void tick(evutil_socket_t fd, short what, void *argument)
{
    struct http_connections *owner = argument;
    (void)fd;
    (void)what;
    if (ordinary_count(owner) > HTTP_MAX_CONNECTIONS) {
        evict(owner, false);
    }
    resume_paused(owner); /* other ports and services give memory back without notice */
    if (!list_is_empty(&owner->paused)) {
        evict(owner, true);
    }
    if (owner->drain_end_ms != 0) {
        drain(owner);
    }
    if (ordinary_count(owner) > HTTP_MAX_CONNECTIONS || !list_is_empty(&owner->paused) ||
        owner->drain_end_ms != 0) {
        schedule_tick(owner);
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
    owner->is_adopting = true;
    evconnlistener_disable(owner->listener); /* one at a time, so that the limit holds */
    event_active(connection->timer, EV_TIMEOUT, 0);
    return connection->stream;
}

struct http_connection *http_connection_find(struct http_connections *connections,
                                             struct evhttp_request *request)
{
    struct http_connection *connection = connection_of(list_last(&connections->all));
    while (connection != NULL && connection->evhttp != evhttp_request_get_connection(request)) {
        connection = previous_of(connection);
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

/* A client that is still sending would get a reset in place of the response if the socket closed
 * now. evhttp decides on that after this callback, by the headers. */
static void discard_input(struct http_connection *connection, struct evhttp_request *request)
{
    struct evbuffer *input = bufferevent_get_input(stream_of(connection));
    evhttp_clear_headers(evhttp_request_get_output_headers(request));
    evhttp_clear_headers(evhttp_request_get_input_headers(request));
    evhttp_add_header(evhttp_request_get_input_headers(request), "Connection", "keep-alive");
    evbuffer_drain(input, evbuffer_get_length(input));
    connection->discard_end_ms = clock_monotonic_ms() + (uint64_t)HTTP_NEXT_REQUEST_S * 1000;
    set_deadline(connection, DISCARD_IDLE_S);
    if (connection->relay == NULL) {
        shutdown(bufferevent_getfd(stream_of(connection)), SHUT_WR);
    }
}

/* Pipelined bytes of the next request may be in the buffer already. */
static void response_sent(struct evhttp_request *request, void *argument)
{
    struct http_connection *connection = argument;
    if (connection->head.body_length != 0) {
        discard_input(connection, request);
    }
    connection->head = (struct http_head){0};
    http_head_scan(&connection->head, bufferevent_get_input(stream_of(connection)),
                   connection->owner->min_deferred_bytes);
    connection->has_lent_body = false;
    connection->is_busy = false;
    connection->has_served = true;
    connection->received_bytes = evbuffer_get_length(bufferevent_get_input(stream_of(connection)));
    connection->grace_end_ms = clock_monotonic_ms() + GRACE_IDLE_MS;
    if (connection->received_bytes <= SMALL_REQUEST_BYTES) {
        release_slot(connection);
    }
}

static bool has_long_headers(struct evhttp_request *request)
{
    const char *value =
        evhttp_find_header(evhttp_request_get_input_headers(request), "Authorization");
    size_t limit = HTTP_MAX_HEADER_BYTES;
    if (value != NULL && strncasecmp(value, "Bearer ", strlen("Bearer ")) == 0) {
        limit += strlen(value);
    }
    return request->headers_size > limit ||
           strlen(evhttp_request_get_uri(request)) > HTTP_MAX_HEADER_BYTES;
}

static void request_received(struct evhttp_request *request, void *argument)
{
    struct http_connections *connections = argument;
    struct http_connection *connection = http_connection_find(connections, request);
    connection->is_busy = true;
    connection->head.has_ended = true;
    stop_waiting_for_slot(connection);
    list_remove(&connection->link);
    list_push_back(&connections->all, &connection->link);
    evhttp_request_set_on_complete_cb(request, response_sent, connection);
    bool is_long = has_long_headers(request);
    prepare_response(connection, request, is_long || has_unread_body(request));
    if (is_long) {
        http_respond_error(request, HTTP_BADREQUEST, "The headers may have at most 16 KiB.");
    } else if (connection->head.body_length != 0 && connections->min_deferred_bytes > 0) {
        http_respond_error(request, HTTP_ENTITYTOOLARGE, "A body may have at most 1 MiB.");
    } else {
        connections->handle(connections->context, request);
    }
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
    problem_note(PROBLEM_SYSTEM_FILES, ABOUT(.subject = VIEW_LITERAL("HTTP")),
                 "Cannot accept an HTTP connection: %s. Retrying in 1 s.", strerror(errno));
    evconnlistener_disable(listener);
    event_base_once(evconnlistener_get_base(listener), -1, EV_TIMEOUT, resume_accepting, listener,
                    &pause);
}

struct http_connections *http_connections_new(struct event_base *base, int fd,
                                              struct tls_context *tls, struct memory_pool *bodies,
                                              http_request_handler *handle, void *context)
{
    struct http_connections *connections = memory_new_zero(1, sizeof *connections);
    assert(fd >= 0 && handle != NULL);
    list_init(&connections->all);
    list_init(&connections->draining);
    list_init(&connections->paused);
    connections->bodies = bodies;
    connections->idle_s = HTTP_NEXT_REQUEST_S;
    connections->min_deferred_bytes = HTTP_MAX_BODY_BYTES + 1;
    connections->tick = evtimer_new(base, tick, connections);
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    rlim_t spare = files.rlim_cur / ASIDE_FILES_PART;
    connections->aside_max = spare < HTTP_MAX_SET_ASIDE ? (int)spare : HTTP_MAX_SET_ASIDE;
    struct sockaddr_in6 bound = {0}; /* an IPv4 address has its port in the same place */
    (void)getsockname(fd, (struct sockaddr *)&bound, &(socklen_t){sizeof bound});
    connections->port = ntohs(bound.sin6_port);
    connections->tls = tls;
    connections->handle = handle;
    connections->context = context;
    connections->http = evhttp_new(base);
    connections->listener =
        evconnlistener_new(base, NULL, NULL, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd);
    evconnlistener_set_error_cb(connections->listener, accept_failed);
    evhttp_set_max_headers_size(connections->http, HTTP_MAX_HEAD_BYTES);
    evhttp_set_max_body_size(connections->http, HTTP_MAX_BODY_BYTES);
    evhttp_set_allowed_methods(connections->http, ALL_METHODS);
    evhttp_set_bevcb(connections->http, accepted, connections);
    evhttp_set_gencb(connections->http, request_received, connections);
    evhttp_bind_listener(connections->http, connections->listener);
    return connections;
}

void http_connections_set_idle(struct http_connections *connections, int32_t idle_ms)
{
    connections->idle_s = idle_ms > 0 ? (idle_ms - 1) / 1000 + 1 : connections->idle_s;
}

void http_connections_expect_proxy(struct http_connections *connections,
                                   const struct config *config)
{
    connections->proxies = config;
}

void http_connections_defer_bodies(struct http_connections *connections)
{
    connections->min_deferred_bytes = 0;
}

void http_connections_drain(struct http_connections *connections)
{
    connections->drain_end_ms = clock_monotonic_ms() + DRAIN_MS;
    event_active(connections->tick, EV_TIMEOUT, 0);
}

uint64_t http_connections_blocked_ms(const struct http_connections *connections)
{
    uint64_t since_ms = connections->blocked_since_ms;
    return since_ms != 0 ? clock_monotonic_ms() - since_ms : 0;
}

int http_connections_count(const struct http_connections *connections)
{
    return connections->count;
}

int http_connections_port(const struct http_connections *connections)
{
    return connections->port;
}

void http_connections_free(struct http_connections *connections)
{
    if (connections == NULL) {
        return;
    }
    connections->listener = NULL; /* evhttp frees it before the connections */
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
    event_free(connections->tick);
    free(connections);
}

struct http_origin http_request_origin(struct http_connections *connections,
                                       struct evhttp_request *request)
{
    const struct http_connection *connection = http_connection_find(connections, request);
    return (struct http_origin){connection->address, connection->relay != NULL
                                                         ? tls_relay_stream(connection->relay)
                                                         : NULL};
}

void http_request_set_aside(struct http_connections *connections, struct evhttp_request *request,
                            bool is_aside)
{
    struct http_connection *connection = http_connection_find(connections, request);
    if (is_aside != connection->is_aside &&
        (!is_aside || connections->aside_count < connections->aside_max)) {
        connection->is_aside = is_aside;
        connections->aside_count += is_aside ? 1 : -1;
        update_listener(connections);
    }
}
