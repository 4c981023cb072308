/* The transport over a plain TCP socket and libevent. */
#include "broker/net/transport.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/memory.h"
#include "broker/net/shard.h"

enum { KEEPALIVE_IDLE_S = 4, KEEPALIVE_INTERVAL_S = 1, KEEPALIVE_PROBES = 4 };

struct transport {
    int fd;
    const struct transport_callbacks *callbacks; /* null while detached */
    void *owner;
    struct event read_event;
    struct event write_event;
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

int transport_connect_error(const struct transport *transport)
{
    int error = 0;
    socklen_t length = sizeof error;
    return getsockopt(transport->fd, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno;
}

static void ready(evutil_socket_t fd, short events, void *argument)
{
    (void)fd;
    struct transport *transport = argument;
    if ((events & EV_READ) != 0) {
        transport->callbacks->readable(transport->owner);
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
}

void transport_detach(struct transport *transport)
{
    assert(transport->callbacks != NULL);
    event_del(&transport->read_event);
    event_del(&transport->write_event);
    transport->callbacks = NULL;
}

void transport_close(struct transport *transport)
{
    if (transport->callbacks != NULL) {
        transport_detach(transport);
    }
    close(transport->fd);
    free(transport);
}

void transport_set_reading(struct transport *transport, bool on)
{
    assert(transport->callbacks != NULL);
    if (on) {
        event_add(&transport->read_event, NULL);
    } else {
        event_del(&transport->read_event);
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
    event_add(&transport->write_event, NULL);
}

ssize_t transport_read(struct transport *transport, const struct iovec *parts, int count)
{
    return readv(transport->fd, parts, count);
}

enum transport_input transport_peek(const struct transport *transport)
{
    uint8_t byte;
    ssize_t got = recv(transport->fd, &byte, sizeof byte, MSG_PEEK | MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return TRANSPORT_NO_INPUT;
    }
    return got > 0 ? TRANSPORT_HAS_BYTES : TRANSPORT_ENDED;
}

int transport_write(struct transport *transport, struct evbuffer *out)
{
    /* libevent reports a sendfile that would block as 0, with errno as the kernel set it. */
    errno = 0;
    return evbuffer_write(out, transport->fd);
}

void transport_end_writing(struct transport *transport)
{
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
