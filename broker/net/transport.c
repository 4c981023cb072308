/* The transport over a TCP socket and libevent, plain or with TLS.
 *
 * OpenSSL reads ahead, so the socket does not show all input; a timer then stands in for its
 * readiness. A read may also have to write first, during the handshake. */
#include "broker/net/transport.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "broker/net/shard.h"
#include "security/tls_stream.h"

enum { KEEPALIVE_IDLE_S = 4, KEEPALIVE_INTERVAL_S = 1, KEEPALIVE_PROBES = 4 };

struct transport {
    int fd;
    const struct transport_callbacks *callbacks; /* null while detached */
    void *owner;
    struct event read_event;
    struct event write_event;
    struct secured *secured; /* null: plain */
};

struct secured {
    struct tls_stream *stream;
    struct event input_event; /* the timer */
    bool is_reading;
    bool is_connecting; /* the owner hears nothing until the handshake is over */
    int connect_error;
    bool read_waits;  /* for the socket to become writable */
    bool write_waits; /* the owner has asked for the writable callback */
};

static void set_option(const struct transport *transport, int level, int option, int value)
{
    setsockopt(transport->fd, level, option, &value, sizeof value);
}

struct transport *transport_from_socket(int fd)
{
    assert(fd >= 0);
    struct transport *transport = memory_new_zero(1, sizeof *transport);
    transport->fd = fd;
    return transport;
}

struct transport *transport_connect(const struct sockaddr_storage *address,
                                    unsigned unacknowledged_ms)
{
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return NULL;
    }
    struct transport *transport = transport_from_socket(fd);
    set_option(transport, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(transport, IPPROTO_TCP, TCP_USER_TIMEOUT, (int)unacknowledged_ms);
    socklen_t length =
        address->ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    if (connect(fd, (const struct sockaddr *)address, length) != 0 && errno != EINPROGRESS) {
        int error = errno;
        transport_close(transport);
        errno = error;
        return NULL;
    }
    return transport;
}

static void ready(evutil_socket_t fd, short events, void *argument);

void transport_use_tls(struct transport *transport, struct tls_context *context, const char *host)
{
    assert(transport->secured == NULL);
    assert(transport->callbacks == NULL || tls_context_is_server(context));
    transport->secured = memory_new_zero(1, sizeof *transport->secured);
    transport->secured->stream = tls_stream_new(context, transport->fd, host);
    transport->secured->is_connecting = !tls_context_is_server(context);
    if (transport->callbacks != NULL) {
        event_assign(&transport->secured->input_event, event_get_base(&transport->read_event), -1,
                     0, ready, transport);
        transport->secured->is_reading = event_pending(&transport->read_event, EV_READ, NULL) != 0;
    }
}

void transport_drop_tls(struct transport *transport)
{
    assert(transport->callbacks == NULL);
    if (transport->secured != NULL) {
        tls_stream_free(transport->secured->stream);
        free(transport->secured);
        transport->secured = NULL;
    }
}

const struct tls_stream *transport_tls(const struct transport *transport)
{
    return transport->secured != NULL ? transport->secured->stream : NULL;
}

const char *transport_error_text(const struct transport *transport, int error)
{
    return error == EPROTO && transport->secured != NULL
               ? tls_stream_failure(transport->secured->stream)
               : strerror(error);
}

int transport_connect_error(const struct transport *transport)
{
    if (transport->secured != NULL && !transport->secured->is_connecting) {
        return transport->secured->connect_error;
    }
    int error = 0;
    socklen_t length = sizeof error;
    return getsockopt(transport->fd, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno;
}

static void continue_connecting(struct transport *transport)
{
    struct secured *secured = transport->secured;
    int error = transport_connect_error(transport);
    assert(secured->is_connecting);
    if (error == 0 && !tls_stream_handshake(secured->stream)) {
        error = errno;
    }
    event_del(&transport->read_event);
    if (error == EAGAIN) {
        event_add(tls_stream_wants_to_write(secured->stream) ? &transport->write_event
                                                             : &transport->read_event,
                  NULL);
        return;
    }
    secured->is_connecting = false;
    secured->connect_error = error;
    secured->write_waits = false;
    transport->callbacks->writable(transport->owner);
}

static void read_in_next_turn(struct secured *secured)
{
    if (secured->is_reading) {
        event_add(&secured->input_event, &(struct timeval){0});
    }
}

static void secured_writable(struct transport *transport)
{
    struct secured *secured = transport->secured;
    assert(!secured->is_connecting);
    if (secured->read_waits) {
        secured->read_waits = false;
        read_in_next_turn(secured);
    }
    if (secured->write_waits) {
        secured->write_waits = false;
        transport->callbacks->writable(transport->owner);
    }
}

static void ready(evutil_socket_t fd, short events, void *argument)
{
    (void)fd;
    struct transport *transport = argument;
    if (transport->secured != NULL && transport->secured->is_connecting) {
        continue_connecting(transport);
    } else if ((events & EV_WRITE) == 0) {
        transport->callbacks->readable(transport->owner);
    } else if (transport->secured != NULL) {
        secured_writable(transport);
    } else {
        transport->callbacks->writable(transport->owner);
    }
}

void transport_attach(struct transport *transport, struct shard *shard,
                      const struct transport_callbacks *callbacks, void *owner)
{
    assert(transport->callbacks == NULL && callbacks != NULL);
    transport->callbacks = callbacks;
    transport->owner = owner;
    event_assign(&transport->read_event, shard->base, transport->fd, EV_READ | EV_PERSIST, ready,
                 transport);
    event_assign(&transport->write_event, shard->base, transport->fd, EV_WRITE, ready, transport);
    if (transport->secured != NULL) {
        event_assign(&transport->secured->input_event, shard->base, -1, 0, ready, transport);
        transport->secured->is_reading = false;
    }
}

void transport_detach(struct transport *transport)
{
    assert(transport->callbacks != NULL);
    event_del(&transport->read_event);
    event_del(&transport->write_event);
    if (transport->secured != NULL) {
        event_del(&transport->secured->input_event);
    }
    transport->callbacks = NULL;
}

void transport_close(struct transport *transport)
{
    if (transport->callbacks != NULL) {
        transport_detach(transport);
    }
    if (transport->secured != NULL) {
        tls_stream_end_writing(transport->secured->stream);
    }
    transport_drop_tls(transport);
    close(transport->fd);
    free(transport);
}

void transport_reset(struct transport *transport)
{
    const struct linger no_linger = {.l_onoff = 1};
    setsockopt(transport->fd, SOL_SOCKET, SO_LINGER, &no_linger, sizeof no_linger);
    transport_drop_tls(transport); /* a close_notify would read as an EOF */
    transport_close(transport);
}

void transport_set_reading(struct transport *transport, bool on)
{
    assert(transport->callbacks != NULL);
    if (on) {
        event_add(&transport->read_event, NULL);
    } else {
        event_del(&transport->read_event);
    }
    struct secured *secured = transport->secured;
    if (secured != NULL) {
        secured->is_reading = on;
        event_del(&secured->input_event);
        if (tls_stream_has_input(secured->stream)) {
            read_in_next_turn(secured);
        }
    }
}

void transport_wake_reader(struct transport *transport)
{
    assert(transport->callbacks != NULL);
    event_active(&transport->read_event, EV_READ, 0);
}

void transport_await_writable(struct transport *transport)
{
    assert(transport->callbacks != NULL);
    if (transport->secured != NULL) {
        transport->secured->write_waits = true;
    }
    event_add(&transport->write_event, NULL);
}

/* Fills the part, or stops when the stream has no more. Returns the result of the last read. */
static ssize_t fill_part(struct tls_stream *stream, const struct iovec *part, size_t *total)
{
    ssize_t got = 1;
    assert(part->iov_len > 0);
    for (size_t have = 0; have < part->iov_len && got > 0; have += (size_t)got) {
        got = tls_stream_read(stream, (uint8_t *)part->iov_base + have, part->iov_len - have);
        *total += got > 0 ? (size_t)got : 0;
        if (got > 0 && got < TLS_RECORD_BYTES && !tls_stream_has_input(stream)) {
            errno = EAGAIN; /* most likely, and the socket tells if not */
            return -1;
        }
    }
    return got;
}

static ssize_t read_secured(struct transport *transport, const struct iovec *parts, int count)
{
    struct secured *secured = transport->secured;
    size_t total = 0;
    ssize_t last = 1;
    assert(!secured->is_connecting);
    for (int i = 0; i < count && last > 0; i++) {
        last = fill_part(secured->stream, &parts[i], &total);
    }
    int error = last < 0 ? errno : 0;
    if (error == EAGAIN && total == 0 && tls_stream_wants_to_write(secured->stream)) {
        secured->read_waits = true;
        event_add(&transport->write_event, NULL);
    }
    /* An end or an error behind the bytes is reported by the next read. */
    if (tls_stream_has_input(secured->stream) || (total > 0 && last <= 0 && error != EAGAIN)) {
        read_in_next_turn(secured);
    }
    errno = error;
    return total > 0 ? (ssize_t)total : last;
}

ssize_t transport_read(struct transport *transport, const struct iovec *parts, int count)
{
    if (transport->secured != NULL) {
        return read_secured(transport, parts, count);
    }
    /* recv, like send below, bypasses the file layer that readv goes through. */
    return count == 1 ? recv(transport->fd, parts->iov_base, parts->iov_len, 0)
                      : readv(transport->fd, parts, count);
}

enum transport_input transport_peek(const struct transport *transport)
{
    uint8_t byte;
    if (transport->secured != NULL && tls_stream_has_input(transport->secured->stream)) {
        return TRANSPORT_HAS_BYTES;
    }
    ssize_t got = recv(transport->fd, &byte, sizeof byte, MSG_PEEK | MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return TRANSPORT_NO_INPUT;
    }
    return got > 0 ? TRANSPORT_HAS_BYTES : TRANSPORT_ENDED;
}

bool transport_is_closed_by_peer(const struct transport *transport)
{
    struct pollfd watched = {.fd = transport->fd, .events = POLLRDHUP};
    return poll(&watched, 1, 0) > 0;
}

/* One full record if there is that much, gathered from small pieces. */
static int write_secured(struct tls_stream *stream, struct evbuffer *out)
{
    uint8_t gathered[TLS_RECORD_BYTES];
    size_t length = evbuffer_get_length(out);
    length = length < sizeof gathered ? length : sizeof gathered;
    struct evbuffer_iovec first = {0};
    assert(length > 0);
    evbuffer_peek(out, (ev_ssize_t)length, NULL, &first, 1);
    if (first.iov_len < length) {
        evbuffer_copyout(out, gathered, length);
        first.iov_base = gathered;
    }
    ssize_t sent = tls_stream_write(stream, first.iov_base, length);
    if (sent > 0) {
        evbuffer_drain(out, (size_t)sent);
    }
    return (int)sent;
}

int transport_write(struct transport *transport, struct evbuffer *out, bool has_file_ranges)
{
    if (transport->secured != NULL) {
        return write_secured(transport->secured->stream, out);
    }
    size_t length = evbuffer_get_length(out);
    if (!has_file_ranges && length <= INT_MAX && evbuffer_get_contiguous_space(out) == length) {
        ssize_t sent = send(transport->fd, evbuffer_pullup(out, -1), length, MSG_NOSIGNAL);
        if (sent > 0) {
            evbuffer_drain(out, (size_t)sent);
        }
        return (int)sent;
    }
    /* libevent reports a sendfile that would block as 0, with errno as the kernel set it. */
    errno = 0;
    return evbuffer_write(out, transport->fd);
}

void transport_end_writing(struct transport *transport)
{
    if (transport->secured != NULL) {
        tls_stream_end_writing(transport->secured->stream);
    }
    shutdown(transport->fd, SHUT_WR);
}

void transport_cork(struct transport *transport, bool on)
{
    set_option(transport, IPPROTO_TCP, TCP_CORK, on);
}

void transport_acknowledge_now(struct transport *transport)
{
    set_option(transport, IPPROTO_TCP, TCP_QUICKACK, 1);
}

void transport_detect_dead_host(struct transport *transport, unsigned unacknowledged_ms)
{
    set_option(transport, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(transport, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
    set_option(transport, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S);
    set_option(transport, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
    set_option(transport, IPPROTO_TCP, TCP_USER_TIMEOUT, (int)unacknowledged_ms);
}

int transport_descriptor(const struct transport *transport)
{
    return transport->fd;
}
