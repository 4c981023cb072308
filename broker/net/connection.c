/* Sockets, frames and the order of answers.
 *
 * Reading: one readv into the frame under way and a scratch area behind it, so that a large frame
 * is not copied and many small ones cost one system call. Writing: libevent's evbuffer, which sends
 * file ranges with sendfile. Failures: the peer is gone or sends nonsense (the connection closes).
 */
#include "broker/net/connection.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/block_pool.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/acceptor.h"
#include "broker/net/clients/failures.h"
#include "broker/net/clients/history.h"
#include "broker/net/detail_counters.h"
#include "broker/net/file_range.h"
#include "broker/net/probation.h"
#include "broker/net/send_times.h"
#include "broker/net/transport.h"
#include "broker/node.h"
#include "io/clock.h"
#include "security/tls_stream.h"

enum {
    SCRATCH_BYTES = 64 * 1024,
    SCRATCH_BEHIND_BYTES = 4 * 1024,     /* behind a large frame: the next has its own turn */
    PEER_FIRST_BLOCK_BYTES = 1024 * 1024,
    PEER_PAGES_FROM_BYTES = 8 * 1024,    /* larger ones have pages of their own */
    FRAME_GROWTH = 4,                    /* how many times more when that is full */
    MAX_UNSENT_BYTES = 8 * 1024 * 1024,  /* answers waiting before reading stops */
    PEER_UNSENT_BYTES = 64 * 1024 * 1024,
    PEER_UNACKNOWLEDGED_MS = 4000,       /* then the kernel gives up */
    READS_PER_TURN = 8,                  /* then others have their turn */
    WORKS_ELSEWHERE = 32,                /* requests in a row for another shard: there it belongs */
};

static void moved_in(struct shard *shard, struct mail *mail);

static struct connection_limits *limits_of(struct connection *connection)
{
    return connection->shard->broker->connection_limits;
}

static const struct connection_handler *handler_of(const struct connection *connection)
{
    return connection->shard->broker->connection_handler;
}

static void touch(struct connection *connection)
{
    connection->active_ms = clock_monotonic_ms();
    list_remove(&connection->link);
    list_push_back(&connection->shard->connections->all, &connection->link);
}

static bool is_unauthenticated(const struct connection *connection)
{
    return unauthenticated_is_pending(&connection->unauthenticated);
}

static void release_unsent(struct connection *connection)
{
    response_budget_release(connection->shard, connection->unsent_bytes);
    connection->unsent_bytes = 0;
    response_budget_records_left(connection, 0);
}

/* Whether another request may be begun. */
static bool may_take(struct connection *connection)
{
    bool is_peer = connection->peer != NULL;
    unsigned pipelined = is_peer ? CONNECTION_PEER_PIPELINED : CONNECTION_MAX_PIPELINED;
    size_t unsent_bytes = is_peer ? PEER_UNSENT_BYTES : MAX_UNSENT_BYTES;
    if (is_unauthenticated(connection)) {
        pipelined = 1;
        unsent_bytes = 1;
    } else if (connection->unsent_bytes > 0 && response_budget_is_full(connection->shard)) {
        unsent_bytes = 1;
    }
    return !connection->closed && !connection->closing_after_answers && !connection->mute.set &&
           connection->request_count < pipelined && !connection_is_waiting(connection) &&
           evbuffer_get_length(connection->out) < unsent_bytes &&
           !connection_must_not_queue(connection);
}

static void update_reading(struct connection *connection)
{
    bool wanted = may_take(connection);
    if (wanted == connection->reading || connection->closed) {
        return;
    }
    connection->reading = wanted;
    transport_set_reading(connection->transport, wanted);
    if (wanted && connection->rest.length > 0) {
        transport_wake_reader(connection->transport);
    }
}

static void unmute(struct shard_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, mute);
    assert(!connection->closed);
    touch(connection);
    update_reading(connection);
}

void connection_mute(struct connection *connection, int32_t duration_ms)
{
    if (duration_ms <= 0 || connection->closed) {
        return;
    }
    uint64_t until_ms = clock_monotonic_ms() + (uint64_t)duration_ms;
    if (until_ms > connection->muted_until_ms) {
        connection->activity.muted_ms +=
            min_u64(until_ms - connection->muted_until_ms, (uint64_t)duration_ms);
        connection->muted_until_ms = until_ms;
        connection->mute.run = unmute;
        shard_timer_set(connection->shard, &connection->mute, (uint64_t)duration_ms);
        update_reading(connection);
    }
}

static void release(struct connection *connection)
{
    assert(connection->closed);
    assert(connection->request_count == 0);
    list_unlink(&connection->flush.link);
    client_history_add(connection);
    free(connection->principal);
    block_unref(connection->groups);
    buffer_free(&connection->sends);
    free(connection);
}

static void resume_paused(struct shard_task *task);

static void resume_later(struct shard *shard)
{
    struct connections *connections = shard->connections;
    connections->resume.run = resume_paused;
    if (!list_is_empty(&connections->paused)) {
        shard_defer(shard, &connections->resume);
    }
}

void connection_release_frame(struct connection *connection, struct frame_charge *charge)
{
    frame_budget_release(&connection->shard->connections->budget, charge);
    resume_later(connection->shard);
}

static void drop_frame(struct connection *connection)
{
    struct frame_reader *frame = &connection->frame;
    connection_release_frame(connection, &frame->charge);
    block_unref(frame->block);
    *frame = (struct frame_reader){0};
}

void connection_uncount(struct connection *connection)
{
    if (connection->counted) {
        connection->counted = false;
        acceptor_connection_gone(connection->shard->broker, connection->address);
    }
    probation_end(connection);
}

void connection_authenticated(struct connection *connection, struct view principal)
{
    assert(is_unauthenticated(connection) && connection->principal == NULL);
    unauthenticated_remove(connection);
    connection->principal = principal.data != NULL ? view_copy_text(principal) : NULL;
}

void connection_becomes_peer(struct connection *connection, struct liveness_node *node,
                             struct shard *home)
{
    assert(!connection->closed && node != NULL);
    assert(connection->peer == NULL);
    connection->peer = node;
    connection_stop_waiting(connection);
    connection_uncount(connection);
    connection->moves_to = home == connection->shard || connection->is_reversed ? NULL : home;
    /* Connections from a vanished host must not count as the node's when it is back. */
    transport_detect_dead_host(connection->transport, PEER_UNACKNOWLEDGED_MS);
}

static unsigned count_of(struct shard *shard)
{
    return atomic_load_explicit(&shard->connections->count, memory_order_relaxed);
}

void connection_works_for(struct connection *connection, struct shard *shard)
{
    if (shard == connection->shard || shard != connection->works_for) {
        connection->works_for = shard;
        connection->worked_for = 0;
        connection->moves_to = connection->peer != NULL ? connection->moves_to : NULL;
        return;
    }
    connection->worked_for++;
    if (connection->worked_for >= WORKS_ELSEWHERE &&
        !atomic_load_explicit(&shard->broker->stopping, memory_order_relaxed) &&
        count_of(shard) <= count_of(connection->shard)) {
        connection->worked_for = 0;
        connection->moves_to = shard;
    }
}

/* The shard's loop and lists know it no more. */
static void leave_shard(struct connection *connection)
{
    struct connections *connections = connection->shard->connections;
    assert(list_contains(&connection->link));
    transport_detach(connection->transport);
    connection_stop_waiting(connection);
    receipts_stop(&connection->receipts);
    list_remove(&connection->link);
    list_unlink(&connection->paused);
    assert(count_of(connection->shard) > 0);
    atomic_fetch_sub_explicit(&connections->count, 1, memory_order_relaxed);
}

static void count_change(const struct connection *connection)
{
    struct detail_counters *details = detail_counters_of(connection->shard);
    if (details != NULL) {
        int listener = counted_listener(connection->shard->broker, connection->listener);
        (connection->closed ? details->closed : details->opened)[listener]++;
    }
}

void connection_close(struct connection *connection, const char *reason)
{
    if (connection->closed) {
        return;
    }
    if (reason != NULL && (!is_unauthenticated(connection) || log_event_admit(LOG_EVENT_LOGIN))) {
        log_info("net", "Closing the connection from %s: %s.", connection->address, reason);
    }
    client_history_closing(connection, reason);
    /* franz-go takes an EOF before its first responses for a wrong security protocol, and fails its
     * records. It retries after a reset. */
    if (!connection->was_served && atomic_load(&connection->shard->broker->stopping)) {
        transport_reset(connection_take_transport(connection));
    } else {
        transport_close(connection_take_transport(connection));
    }
}

struct transport *connection_take_transport(struct connection *connection)
{
    struct transport *transport = connection->transport;
    assert(!connection->closed);
    connection->closed = true;
    count_change(connection);
    shard_timer_stop(&connection->mute);
    unauthenticated_remove(connection);
    leave_shard(connection);
    evbuffer_free(connection->out);
    release_unsent(connection);
    buffer_free(&connection->rest);
    drop_frame(connection);
    connection->transport = NULL;
    handler_of(connection)->closed(connection); /* cancels the requests that probation holds */
    connection_uncount(connection);
    /* The caller may be in the middle of this connection: it is freed at the end of the turn, or
     * after its last request. */
    connection_answered(connection);
    return transport;
}

/* Nothing was begun, nothing waits to be written. */
static bool is_between(const struct connection *connection)
{
    return connection->request_count == 0 && connection->frame.head_have == 0 &&
           connection->frame.block == NULL && connection->rest.length == 0 &&
           evbuffer_get_length(connection->out) == 0;
}

bool connection_is_idle(const struct connection *connection)
{
    return is_between(connection) && transport_peek(connection->transport) == TRANSPORT_NO_INPUT;
}

static void move(struct connection *connection)
{
    struct shard *home = connection->moves_to;
    assert(home != connection->shard && is_between(connection));
    assert(!list_contains(&connection->flush.link));
    assert(connection->frame.charge.bytes == 0 && connection->validating == NULL);
    handler_of(connection)->leaving(connection);
    leave_shard(connection);
    connection->moves_to = NULL;
    connection->move.run = moved_in;
    shard_post(home, &connection->move);
}

/* The other side's going away needs no line in the log. */
static void close_for_error(struct connection *connection, int error)
{
    char reason[200];
    snprintf(reason, sizeof reason, "%s%s", error == EPROTO ? "TLS failed: " : "",
             transport_error_text(connection->transport, error));
    bool has_gone = error == 0 || error == EPIPE || error == ECONNRESET;
    connection_close(connection, has_gone ? NULL : reason);
}

static void could_not_write(struct connection *connection, int error)
{
    close_for_error(connection, file_range_failed(connection, error) ? 0 : error);
}

static void write_out(struct connection *connection)
{
    if (connection->has_unreadable) {
        connection_close(connection, NULL);
        return;
    }
    if (connection->closing_when_idle) {
        transport_cork(connection->transport, true);
    }
    while (evbuffer_get_length(connection->out) > 0) {
        int sent = transport_write(connection->transport, connection->out,
                                   !list_is_empty(&connection->ranges));
        if (sent > 0) {
            connection->sent_bytes += (uint64_t)sent;
            continue;
        }
        if (errno != EAGAIN && errno != EINTR) {
            could_not_write(connection, sent < 0 ? errno : 0);
            return;
        }
        transport_await_writable(connection->transport);
        break;
    }
    assert(!connection->closed);
    touch(connection);
    if (evbuffer_get_length(connection->out) == 0) {
        release_unsent(connection);
    } else {
        response_budget_records_left(connection, evbuffer_get_length(connection->out));
    }
    if (connection->sends.length > 0) {
        send_times_count(connection);
    }
    if (evbuffer_get_length(connection->out) == 0 && connection->closing_after_answers &&
        connection->request_count == 0) {
        connection_close(connection, NULL);
        return;
    }
    if (connection->closing_when_idle && connection_end_with_response(connection)) {
        return;
    }
    /* Many connections may have chosen the same shard while their requests were in flight. */
    if (connection->moves_to != NULL && connection->peer == NULL &&
        count_of(connection->moves_to) > count_of(connection->shard) * 9 / 8) {
        connection->moves_to = NULL;
    }
    /* With a flush to come something was answered in this turn: that flush moves it. */
    if (connection->moves_to != NULL && !connection->closing_when_idle && is_between(connection) &&
        !list_contains(&connection->flush.link) && !connection->mute.set) {
        move(connection);
        return;
    }
    update_reading(connection);
}

static void flush_due(struct shard_task *task)
{
    struct connection *connection = container_of(task, struct connection, flush);
    if (!connection->closed && connection_is_postponed(connection)) {
        return;
    }
    handler_of(connection)->begin_requests(connection);
    if (!connection->closed) {
        write_out(connection);
    } else if (connection->request_count == 0) {
        release(connection);
    }
}

static void writable(void *argument)
{
    if (!connection_is_postponed(argument)) {
        write_out(argument);
    }
}

void connection_answered(struct connection *connection)
{
    handler_of(connection)->write_responses(connection);
    /* Also when closed: the flush then frees the connection after its last request. */
    shard_defer(connection->shard, &connection->flush);
}

static void frame_complete(struct connection *connection)
{
    struct frame_reader *frame = &connection->frame;
    assert(frame->have == frame->length);
    struct frame_reader whole = *frame;
    connection->shard->connections->received_bytes += whole.length;
    *frame = (struct frame_reader){0};
    if (connection->peer == NULL) {
        connection->shard->work++; /* beats of other nodes do not keep this one awake */
    }
    handler_of(connection)->frame_received(connection, whole.block, whole.length, whole.charge);
}

/* What other nodes send goes from there to the disk. */
static struct block *new_block(struct connection *connection, size_t length)
{
    struct connections *connections = connection->shard->connections;
    if (connection->peer == NULL || length < PEER_PAGES_FROM_BYTES) {
        return block_new(length);
    }
    if (connections->pool == NULL) {
        connections->pool = block_pool_new();
    }
    return block_pool_take(connections->pool, length);
}

static bool login_frame_begin(struct connection *connection, uint32_t length)
{
    char reason[200];
    size_t most = limits_of(connection)->max_login_frame_bytes;
    most = most < limits_of(connection)->max_frame_bytes ? most
                                                         : limits_of(connection)->max_frame_bytes;
    if (length > most || (length < 8 && !connection->has_bare_frames)) {
        snprintf(reason, sizeof reason,
                 "the size %u of a request before the login is outside 8 to %zu "
                 "(sasl.server.max.receive.size). Check the client's security.protocol",
                 length, most);
        connection_close(connection, reason);
    } else if (++connection->unauthenticated.frame_count > UNAUTHENTICATED_MAX_FRAMES) {
        connection_close(connection, "it sent too many requests without logging in");
    } else if (length == 0) {
        connection->frame.block = block_new(1);
        frame_complete(connection);
    } else {
        connection->frame.length = length;
        return true;
    }
    return false;
}

/* Whether the frame's bytes are to be read next. */
static bool frame_begin(struct connection *connection)
{
    struct frame_reader *frame = &connection->frame;
    assert(frame->block == NULL && frame->head_have == sizeof frame->head);
    uint32_t length = load_be32(frame->head);
    if (is_unauthenticated(connection)) {
        return login_frame_begin(connection, length);
    }
    size_t most = connection->peer != NULL ? CONNECTION_PEER_FRAME_MAX_BYTES
                                           : limits_of(connection)->max_frame_bytes;
    if (length > most || length < 8) {
        char reason[200];
        snprintf(reason, sizeof reason,
                 "the request size %u is outside 8 to %zu (socket.request.max.bytes). Check that "
                 "the client speaks the Kafka protocol, without TLS",
                 length, most);
        if (connection->peer == NULL && connection->activity.requests == 0) {
            client_failed_login(connection->listener->name, view_text(connection->address),
                                VIEW_NULL, reason);
        }
        connection_close(connection, reason);
        return false;
    }
    frame->length = length;
    return true;
}

static struct frame_demand demand_of(struct connection *connection)
{
    return (struct frame_demand){.limit_bytes = limits_of(connection)->max_queued_bytes,
                                 .frame_bytes = connection->frame.length,
                                 .wanted_bytes = connection->frame.wanted_bytes,
                                 .is_pipelined = connection->request_count > 0};
}

/* Grows the block to the wanted size, if the budget allows it. Frames of other nodes are not
 * charged: the requests that hold the budget may be waiting for them. */
static bool frame_allocate(struct connection *connection)
{
    struct frame_reader *frame = &connection->frame;
    struct frame_demand demand = demand_of(connection);
    size_t capacity = frame->wanted_bytes;
    if (is_unauthenticated(connection)) {
        unauthenticated_charge_frame(connection, capacity);
    } else if (connection->peer == NULL) {
        if (!frame_budget_charge(&connection->shard->connections->budget, &frame->charge,
                                 &demand)) {
            return false;
        }
        capacity = frame->charge.bytes;
    }
    assert(capacity > frame->have && capacity <= frame->length);
    frame->block = frame->block == NULL ? new_block(connection, capacity)
                                        : block_resize(frame->block, capacity);
    return true;
}

/* Makes room in a full block for `arrived` bytes and more. False if the connection is paused until
 * there is memory; it queues behind those that wait already. */
static bool frame_make_room(struct connection *connection, size_t arrived)
{
    struct frame_reader *frame = &connection->frame;
    struct connections *connections = connection->shard->connections;
    assert(frame->have < frame->length && !list_contains(&connection->paused));
    if (frame->block != NULL && frame->have < frame->block->capacity) {
        return true;
    }
    size_t least = connection->peer != NULL ? PEER_FIRST_BLOCK_BYTES : FRAME_EXEMPT_BYTES;
    size_t wanted = (frame->have + arrived) * FRAME_GROWTH;
    wanted = wanted < least ? least : wanted;
    frame->wanted_bytes = wanted < frame->length ? wanted : frame->length;
    struct frame_demand demand = demand_of(connection);
    bool is_next = list_is_empty(&connections->paused) || connection->peer != NULL ||
                   frame_demand_is_exempt(&demand) || is_unauthenticated(connection);
    if (is_next && frame_allocate(connection)) {
        return true;
    }
    list_push_back(&connections->paused, &connection->paused);
    resume_later(connection->shard);
    return false;
}

static void resume_paused(struct shard_task *task)
{
    struct connections *connections = container_of(task, struct connections, resume);
    struct list_link *next;
    for (struct list_link *link = list_first(&connections->paused); link != NULL; link = next) {
        struct connection *connection = container_of(link, struct connection, paused);
        next = list_next(&connections->paused, link);
        if (frame_allocate(connection)) {
            list_remove(link);
            touch(connection);
            update_reading(connection);
        }
    }
}

/* Moves bytes of the scratch area into frames, as many as may be begun. Returns what is left. */
static size_t take_bytes(struct connection *connection, const uint8_t *bytes, size_t length)
{
    struct frame_reader *frame = &connection->frame;
    while (length > 0 && may_take(connection)) {
        if (frame->head_have < sizeof frame->head) {
            size_t want = sizeof frame->head - frame->head_have;
            size_t part = want < length ? want : length;
            memcpy(frame->head + frame->head_have, bytes, part);
            frame->head_have += part;
            bytes += part;
            length -= part;
            if (frame->head_have < sizeof frame->head || !frame_begin(connection) || length == 0 ||
                connection_must_not_queue(connection)) {
                continue;
            }
        }
        if (!frame_make_room(connection, length)) {
            break;
        }
        size_t room = frame->block->capacity - frame->have;
        size_t part = room < length ? room : length;
        memcpy(frame->block->bytes + frame->have, bytes, part);
        frame->have += part;
        bytes += part;
        length -= part;
        if (frame->have == frame->length) {
            frame_complete(connection);
        }
    }
    return length;
}

/* Small requests that were read together with those that may be begun now wait here. Returns
 * whether none is left. */
static bool take_rest(struct connection *connection)
{
    struct buffer *rest = &connection->rest;
    size_t left = take_bytes(connection, rest->data, rest->length);
    if (connection->closed) {
        return false;
    }
    if (left == 0) {
        buffer_free(rest);
        return true;
    }
    memmove(rest->data, rest->data + (rest->length - left), left);
    rest->length = left;
    return false;
}

/* Whether a read brought bytes for an open connection. No byte is taken before the handshake's end
 * has been reported. */
static bool has_read(struct connection *connection, ssize_t got, int error)
{
    if (got <= 0 && error != EAGAIN && error != EINTR) {
        close_for_error(connection, error);
    } else if (connection->unauthenticated.awaits_tls &&
               tls_stream_is_established(transport_tls(connection->transport))) {
        connection->unauthenticated.awaits_tls = false;
        handler_of(connection)->secured(connection);
    }
    return got > 0 && !connection->closed;
}

/* One system call: into the frame under way first, the rest into the scratch area. Returns false
 * when there is nothing more to read now. */
static bool read_once(struct connection *connection)
{
    if (connection->rest.length > 0 && !take_rest(connection)) {
        return false;
    }
    struct frame_reader *frame = &connection->frame;
    if (!may_take(connection) || (frame->block != NULL && !frame_make_room(connection, 0))) {
        return false;
    }
    uint8_t scratch[SCRATCH_BYTES];
    struct iovec parts[2];
    int count = 0;
    size_t direct = frame->block == NULL ? 0 : frame->block->capacity - frame->have;
    if (direct > 0) {
        parts[count++] = (struct iovec){frame->block->bytes + frame->have, direct};
    }
    /* What is read ahead of a paused frame is outside the budget. */
    bool is_contended = (!list_is_empty(&connection->shard->connections->paused) ||
                         client_memory_is_tight(connection->shard, CLIENT_WAITING)) &&
                        connection->peer == NULL;
    size_t behind = direct > SCRATCH_BYTES || is_contended ? SCRATCH_BEHIND_BYTES : SCRATCH_BYTES;
    if (is_unauthenticated(connection)) {
        behind = UNAUTHENTICATED_READ_AHEAD_BYTES;
        if (!unauthenticated_start_tls(connection)) {
            return false;
        }
    }
    parts[count++] = (struct iovec){scratch, behind};
    ssize_t got = transport_read(connection->transport, parts, count);
    if (!has_read(connection, got, got < 0 ? errno : 0)) {
        return false;
    }
    receipts_note(connection, (size_t)got);
    size_t into_frame = (size_t)got < direct ? (size_t)got : direct;
    if (into_frame > 0) {
        frame->have += into_frame;
        if (frame->have == frame->length) {
            frame_complete(connection);
        }
    }
    size_t behind_frame = (size_t)got - into_frame;
    size_t left = take_bytes(connection, scratch, behind_frame);
    if (left > 0 && !connection->closed) {
        buffer_append(&connection->rest, scratch + (behind_frame - left), left);
    }
    return !connection->closed && (size_t)got == direct + behind;
}

static void read_in(struct connection *connection)
{
    for (int i = 0; i < READS_PER_TURN; i++) {
        if (!read_once(connection) || !may_take(connection)) {
            break;
        }
    }
    if (!connection->closed) {
        touch(connection);
        update_reading(connection);
    }
    if (!connection->closed && connection->closing_when_idle) {
        /* A client's kernel may hold requests back until the previous one is acknowledged (Nagle,
         * RFC 896). The response would do that too late, because the connection ends with it. */
        transport_acknowledge_now(connection->transport);
    }
    if (!connection->closed && connection->peer != NULL) {
        handler_of(connection)->peer_heard(connection->peer, connection->active_ms);
    }
}

/* Most postponed connections resume in the same turn, so reading stays on until the next one. */
static void readable(void *argument)
{
    struct connection *connection = argument;
    if (list_contains(&connection->resume.link)) {
        update_reading(connection);
    } else if (!connection_is_postponed(connection)) {
        read_in(connection);
    }
}

static void resume(struct shard_task *task)
{
    struct connection *connection = container_of(task, struct connection, resume);
    handler_of(connection)->begin_requests(connection);
    if (!connection->closed) {
        read_in(connection);
    }
    if (!connection->closed) {
        write_out(connection);
    }
}

static void take_turn(struct shard_task *task)
{
    struct connection *connection = container_of(task, struct connection, turn);
    connection->has_turn = true;
    handler_of(connection)->begin_requests(connection);
    connection->has_turn = false;
    if (!connection->closed && !list_contains(&connection->turn.link)) {
        write_out(connection);
    }
}

/* From now on this shard's loop reads and writes it. */
static void enter_shard(struct connection *connection, struct shard *shard)
{
    static const struct transport_callbacks callbacks = {readable, writable};
    assert(!list_contains(&connection->link));
    connection->shard = shard;
    transport_attach(connection->transport, shard, &callbacks, connection);
    list_push_back(&shard->connections->all, &connection->link);
    connection->active_ms = clock_monotonic_ms();
    atomic_fetch_add_explicit(&shard->connections->count, 1, memory_order_relaxed);
    connection->reading = false;
    update_reading(connection);
}

static void moved_in(struct shard *shard, struct mail *mail)
{
    struct connection *connection = container_of(mail, struct connection, move);
    assert(!connection->closed && connection->shard != shard);
    enter_shard(connection, shard);
    receipts_note(connection, 0);
    handler_of(connection)->arrived(connection);
    if (atomic_load(&shard->broker->closing)) {
        connection_close(connection, NULL);
    }
}

struct connection *connection_open(struct shard *shard, struct transport *transport,
                                   const struct listener *listener, const char *address)
{
    struct connection *connection = memory_new_zero(1, sizeof *connection);
    connection->listener = listener;
    connection->transport = transport;
    connection->counted = true;
    connection->activity.opened_ms = clock_wall_ms();
    connection->came_late = atomic_load_explicit(&shard->broker->stopping, memory_order_relaxed);
    connection->flush.run = flush_due;
    connection->resume.run = resume;
    connection->turn.run = take_turn;
    connection->out = evbuffer_new();
    assert(connection->out != NULL);
    /* Lets file ranges go out with sendfile. */
    evbuffer_set_flags(connection->out, EVBUFFER_FLAG_DRAINS_TO_FD);
    list_init(&connection->requests);
    list_init(&connection->ranges);
    snprintf(connection->address, sizeof connection->address, "%s", address);
    enter_shard(connection, shard);
    count_change(connection);
    if (listener != NULL && listener->security != NULL) {
        unauthenticated_add(connection);
    }
    return connection;
}
