/* Each direction has one buffer, which is refilled only when it is empty. */
#include "features/http/security/tls_relay.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"

enum { TLS_HANDSHAKE_RECORD = 22, ROUNDS_PER_TURN = 64, DRAIN_S = 10 };

struct side {
    int fd;
    struct tls_stream *tls; /* null: plain */
    struct event *readable;
    struct event *writable;
    bool has_ended; /* nothing more can be read */
    size_t sent;    /* of the bytes that were read here */
    size_t length;
    uint8_t bytes[TLS_RECORD_BYTES];
};

struct tls_relay {
    struct list_link link; /* while it drains */
    struct tls_context *context;
    char *address;
    bool knows_protocol;
    bool is_done;
    struct event *deadline;
    struct side client;
    struct side evhttp;
};

/* After a failed call: waits if it would have blocked, and returns whether so. */
static bool await(struct side *side, bool is_writing)
{
    if (errno != EAGAIN && errno != EINTR) {
        return false;
    }
    is_writing = side->tls != NULL ? tls_stream_wants_to_write(side->tls) : is_writing;
    event_add(is_writing ? side->writable : side->readable, NULL);
    return true;
}

static bool fill(struct tls_relay *relay, struct side *from)
{
    assert(from->sent == from->length && !from->has_ended);
    ssize_t got = from->tls != NULL ? tls_stream_read(from->tls, from->bytes, sizeof from->bytes)
                                    : recv(from->fd, from->bytes, sizeof from->bytes, 0);
    if (got > 0) {
        from->sent = 0;
        from->length = (size_t)got;
        return true;
    }
    if (got < 0 && errno == EPROTO && from->tls != NULL) {
        log_event(LOG_EVENT_LOGIN, "http", "Closing the HTTP connection from %s: TLS failed: %s.",
                  relay->address, tls_stream_failure(from->tls));
    }
    from->has_ended = got == 0 || !await(from, false);
    return false;
}

/* Returns whether any bytes have moved. */
static bool copy(struct tls_relay *relay, struct side *from, struct side *to)
{
    if (from->sent == from->length && (from->has_ended || !fill(relay, from))) {
        return false;
    }
    const uint8_t *bytes = from->bytes + from->sent;
    size_t length = from->length - from->sent;
    ssize_t sent = to->tls != NULL ? tls_stream_write(to->tls, bytes, length)
                                   : send(to->fd, bytes, length, MSG_NOSIGNAL);
    if (sent > 0) {
        from->sent += (size_t)sent;
    } else if (!await(to, true)) {
        from->sent = from->length;
        from->has_ended = true;
    }
    assert(from->sent <= from->length);
    return sent > 0;
}

static void detect_protocol(struct tls_relay *relay)
{
    uint8_t first = 0;
    ssize_t got = recv(relay->client.fd, &first, 1, MSG_PEEK);
    relay->knows_protocol = got >= 0 || !await(&relay->client, false);
    if (first == TLS_HANDSHAKE_RECORD) {
        relay->client.tls = tls_stream_new(relay->context, relay->client.fd, NULL);
    }
}

static bool is_exhausted(const struct side *side)
{
    return side->has_ended && side->sent == side->length;
}

static void pump(evutil_socket_t fd, short what, void *argument)
{
    struct tls_relay *relay = argument;
    bool has_moved = true;
    (void)fd;
    (void)what;
    if (!relay->knows_protocol) {
        detect_protocol(relay);
    }
    for (int i = 0; i < ROUNDS_PER_TURN && has_moved && !relay->is_done; i++) {
        has_moved = relay->knows_protocol && copy(relay, &relay->client, &relay->evhttp);
        has_moved |= copy(relay, &relay->evhttp, &relay->client);
    }
    if (is_exhausted(&relay->client)) {
        shutdown(relay->evhttp.fd, SHUT_WR);
    }
    if (is_exhausted(&relay->evhttp) && !relay->is_done) {
        relay->is_done = true;
        shutdown(relay->evhttp.fd, SHUT_RDWR);
        if (relay->client.tls != NULL) {
            tls_stream_end_writing(relay->client.tls);
        }
    }
    if (relay->is_done && list_contains(&relay->link)) {
        tls_relay_free(relay);
    } else if (has_moved && !relay->is_done) {
        event_add(relay->client.writable, &(struct timeval){0}); /* goes on in the next turn */
    }
}

static void open_side(struct tls_relay *relay, struct side *side, struct event_base *base, int fd)
{
    side->fd = fd;
    side->readable = event_new(base, fd, EV_READ, pump, relay);
    side->writable = event_new(base, fd, EV_WRITE, pump, relay);
    event_add(side->readable, NULL);
}

static void expire(evutil_socket_t fd, short what, void *relay)
{
    (void)fd;
    (void)what;
    tls_relay_free(relay);
}

struct tls_relay *tls_relay_new(struct event_base *base, struct tls_context *context, int fd,
                                const char *address)
{
    int pair[2];
    int client = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (client < 0) {
        return NULL;
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        close(client);
        return NULL;
    }
    bool is_replaced = dup3(pair[0], fd, O_CLOEXEC) == fd;
    close(pair[0]);
    struct tls_relay *relay = memory_new_zero(1, sizeof *relay);
    relay->context = context;
    relay->address = memory_copy_text(address);
    relay->deadline = evtimer_new(base, expire, relay);
    open_side(relay, &relay->client, base, client);
    open_side(relay, &relay->evhttp, base, pair[1]);
    if (!is_replaced) {
        tls_relay_free(relay);
        return NULL;
    }
    return relay;
}

const struct tls_stream *tls_relay_stream(const struct tls_relay *relay)
{
    const struct tls_stream *tls = relay->client.tls;
    return tls != NULL && tls_stream_is_established(tls) ? tls : NULL;
}

void tls_relay_drain(struct tls_relay *relay, struct list *draining, int max)
{
    int count = 0;
    assert(max > 0);
    if (relay->is_done) {
        tls_relay_free(relay);
        return;
    }
    for (struct list_link *link = list_first(draining); link != NULL;
         link = list_next(draining, link)) {
        count++;
    }
    if (count == max) {
        tls_relay_free(container_of(list_first(draining), struct tls_relay, link));
    }
    list_push_back(draining, &relay->link);
    evtimer_add(relay->deadline, &(struct timeval){.tv_sec = DRAIN_S});
}

static void close_side(struct side *side)
{
    event_free(side->readable);
    event_free(side->writable);
    tls_stream_free(side->tls);
    close(side->fd);
}

void tls_relay_free(struct tls_relay *relay)
{
    if (relay == NULL) {
        return;
    }
    list_unlink(&relay->link);
    close_side(&relay->client);
    close_side(&relay->evhttp);
    event_free(relay->deadline);
    free(relay->address);
    free(relay);
}

void tls_relay_free_all(struct list *draining)
{
    struct list_link *next;
    for (struct list_link *link = list_first(draining); link != NULL; link = next) {
        next = list_next(draining, link);
        tls_relay_free(container_of(link, struct tls_relay, link));
    }
}
