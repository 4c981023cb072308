/* A transport is one end of a wire and a receive buffer. Reads are sometimes short, so that frames
 * arrive in pieces. Writes block when the wire's send buffer is full. Connecting succeeds at
 * once; a refused connection shows as the end of the stream. Also the resolver, as addresses exist
 * only for these transports. */
#include "tests/sim/cluster/transport.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/shard.h"
#include "io/resolver.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

enum { SHORT_READ_ONCE_IN = 16 };

struct transport {
    struct wire *wire; /* null: the stream ends after `in` */
    int side;
    int place;
    struct evbuffer *in;
    struct shard *shard; /* null while detached */
    const struct transport_callbacks *callbacks;
    void *owner;
    bool is_reading;
    bool is_woken;
    bool awaits_room;
    struct shard_task read_task;
    struct shard_task write_task;
};

static bool has_input(const struct transport *transport)
{
    return transport_peek(transport) != TRANSPORT_NO_INPUT;
}

static void cancel(struct shard_task *task)
{
    if (list_contains(&task->link)) {
        list_remove(&task->link);
    }
}

/* Readiness is level-triggered. The next turn is asked for first, as the callback may free this. */
static void poll_input(struct transport *transport)
{
    if (transport->shard == NULL || transport->shard->stopping || !transport->is_reading ||
        !(transport->is_woken || has_input(transport))) {
        return;
    }
    transport->is_woken = false;
    shard_background(transport->shard, &transport->read_task);
    transport->callbacks->readable(transport->owner);
}

static void read_due(struct shard_task *task)
{
    poll_input(container_of(task, struct transport, read_task));
}

static void write_due(struct shard_task *task)
{
    struct transport *transport = container_of(task, struct transport, write_task);
    transport->callbacks->writable(transport->owner);
}

static void received(void *owner, const uint8_t *bytes, size_t length)
{
    struct transport *transport = owner;
    evbuffer_add(transport->in, bytes, length);
    poll_input(transport);
}

/* As in Linux, a third of the send buffer must be free. */
static bool is_writable(const struct transport *transport)
{
    return transport->wire == NULL ||
           wire_room(transport->wire, transport->side) > network.socket_bytes / 3;
}

static void drained(void *owner)
{
    struct transport *transport = owner;
    if (transport->awaits_room && is_writable(transport)) {
        transport->awaits_room = false;
        node_enter_place(transport->place);
        shard_background(transport->shard, &transport->write_task);
        node_leave_place(transport->place);
    }
}

static void broke(void *owner)
{
    struct transport *transport = owner;
    transport->wire = NULL;
    if (transport->awaits_room) {
        transport_await_writable(transport);
    }
    poll_input(transport);
}

static struct transport *transport_new(int place, int side, struct wire_end *end)
{
    struct transport *transport = memory_new_zero(1, sizeof *transport);
    transport->side = side;
    transport->place = place;
    transport->in = evbuffer_new();
    transport->read_task.run = read_due;
    transport->write_task.run = write_due;
    *end = (struct wire_end){place, transport, received, broke, drained};
    return transport;
}

struct transport *transport_from_wire(struct wire *wire, int place, struct wire_end *end)
{
    struct transport *transport = transport_new(place, 1, end);
    transport->wire = wire;
    return transport;
}

struct transport *transport_connect(const struct sockaddr_storage *address,
                                    unsigned unacknowledged_ms)
{
    (void)unacknowledged_ms; /* the network has its own limit */
    const struct sockaddr_in *in = (const struct sockaddr_in *)address;
    struct wire_end end;
    struct transport *transport = transport_new(node_current()->id, 0, &end);
    transport->wire = wire_open(&end, (int)in->sin_addr.s_addr, in->sin_port);
    return transport;
}

void transport_use_tls(struct transport *transport, struct tls_context *context, const char *host)
{
    (void)transport;
    (void)context;
    (void)host;
    world_fail("the simulated network has no TLS");
}

void transport_drop_tls(struct transport *transport)
{
    (void)transport;
}

const struct tls_stream *transport_tls(const struct transport *transport)
{
    (void)transport;
    return NULL;
}

const char *transport_error_text(const struct transport *transport, int error)
{
    (void)transport;
    return strerror(error);
}

int transport_connect_error(const struct transport *transport)
{
    return transport->wire != NULL ? 0 : ECONNREFUSED;
}

void transport_attach(struct transport *transport, struct shard *shard,
                      const struct transport_callbacks *callbacks, void *owner)
{
    assert(transport->shard == NULL);
    transport->shard = shard;
    transport->callbacks = callbacks;
    transport->owner = owner;
}

void transport_detach(struct transport *transport)
{
    cancel(&transport->read_task);
    cancel(&transport->write_task);
    transport->is_reading = false;
    transport->is_woken = false;
    transport->awaits_room = false;
    transport->shard = NULL;
}

void transport_close(struct transport *transport)
{
    transport_detach(transport);
    if (transport->wire != NULL) {
        wire_close(transport->wire, transport->side);
    }
    evbuffer_free(transport->in);
    free(transport);
}

void transport_set_reading(struct transport *transport, bool on)
{
    transport->is_reading = on;
    if (on && has_input(transport)) {
        shard_background(transport->shard, &transport->read_task);
    }
}

void transport_wake_reader(struct transport *transport)
{
    transport->is_woken = true;
    shard_background(transport->shard, &transport->read_task);
}

void transport_await_writable(struct transport *transport)
{
    transport->awaits_room = !is_writable(transport);
    if (!transport->awaits_room) {
        shard_background(transport->shard, &transport->write_task);
    }
}

ssize_t transport_read(struct transport *transport, const struct iovec *parts, int count)
{
    size_t available = evbuffer_get_length(transport->in);
    if (available == 0) {
        errno = EAGAIN;
        return transport->wire != NULL ? -1 : 0;
    }
    size_t left = world_chance(SHORT_READ_ONCE_IN) ? 1 + world_random(available) : available;
    ssize_t total = 0;
    for (int i = 0; i < count && left > 0; i++) {
        size_t length = parts[i].iov_len < left ? parts[i].iov_len : left;
        total += evbuffer_remove(transport->in, parts[i].iov_base, length);
        left -= length;
    }
    if (!has_input(transport) && !transport->is_woken) {
        cancel(&transport->read_task); /* saves the simulator a turn of every loop */
    }
    return total;
}

enum transport_input transport_peek(const struct transport *transport)
{
    if (evbuffer_get_length(transport->in) > 0) {
        return TRANSPORT_HAS_BYTES;
    }
    return transport->wire != NULL ? TRANSPORT_NO_INPUT : TRANSPORT_ENDED;
}

bool transport_is_closed_by_peer(const struct transport *transport)
{
    return transport->wire == NULL;
}

int transport_write(struct transport *transport, struct evbuffer *out, bool has_file_ranges)
{
    (void)has_file_ranges;
    if (transport->wire == NULL) {
        errno = EPIPE;
        return -1;
    }
    size_t length = evbuffer_get_length(out);
    length = min_u64(length, wire_room(transport->wire, transport->side));
    if (length == 0) {
        errno = EAGAIN;
        return -1;
    }
    wire_send(transport->wire, transport->side, evbuffer_pullup(out, (ev_ssize_t)length), length);
    evbuffer_drain(out, length);
    return (int)length;
}

/* A wire has no segments, acknowledgements or probes to tune. */

void transport_reset(struct transport *transport)
{
    transport_close(transport);
}

void transport_end_writing(struct transport *transport)
{
    (void)transport;
}

void transport_cork(struct transport *transport, bool on)
{
    (void)transport;
    (void)on;
}

void transport_acknowledge_now(struct transport *transport)
{
    (void)transport;
}

void transport_detect_dead_host(struct transport *transport, unsigned unacknowledged_ms)
{
    (void)transport;
    (void)unacknowledged_ms;
}

/* Hosts are called node1, node2 and so on, and the number is the address. */

uint32_t resolver_poll(const char *host, uint16_t port, uint64_t start_ms,
                       struct resolution *result)
{
    (void)start_ms;
    world_require(strncmp(host, "node", strlen("node")) == 0, "unknown host %s", host);
    *result = (struct resolution){.addresses.count = 1};
    struct sockaddr_in *in = &result->addresses.list[0].v4;
    *in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = port};
    in->sin_addr.s_addr = (in_addr_t)strtol(host + strlen("node"), NULL, 10);
    return 0;
}

/* Only mirrors and the HTTP API open local sockets, and neither is simulated. */
struct transport *transport_from_socket(int fd)
{
    (void)fd;
    world_fail("the simulated network has no local sockets");
}
