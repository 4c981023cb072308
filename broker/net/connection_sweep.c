/* All connections of a shard: their lists, timeouts, draining at shutdown, and the final close.
 *
 * At shutdown a busy connection closes together with a response, so that no request crosses the
 * close. One that has had no response but to ApiVersions ends with a TCP reset, because franz-go
 * takes an EOF there for a fatal misconfiguration. */
#include <assert.h>
#include <stdlib.h>

#include "base/block_pool.h"
#include "base/list_each.h"
#include "broker/net/acceptor.h"
#include "broker/net/clients/history.h"
#include "broker/net/connection.h"
#include "broker/net/shared_body.h"
#include "broker/net/transport.h"
#include "broker/node.h"
#include "io/clock.h"
#include "io/problems.h"

enum {
    PEER_SILENT_MS = 10000,    /* without a byte from a node, on any connection */
    STALLED_FRAME_MS = 30000,  /* without a byte of an incomplete frame */
    CONTENDED_FRAME_MS = 5000, /* the same while other frames wait for memory */
    UNREAD_MS = 5000,          /* without a byte sent, while requests wait for that memory */
    LOGGED_WAIT_MS = 2000,     /* for memory; shorter waits are ordinary backpressure */
    QUIET_MS = 100,            /* at shutdown, before an idle connection closes */
};

void connections_init(struct connections *connections)
{
    *connections = (struct connections){0};
    list_init(&connections->all);
    list_init(&connections->paused);
    list_init(&connections->responses.waiting);
    list_init(&connections->shared_bodies);
    list_init(&connections->over_limit);
    unauthenticated_set_init(&connections->unauthenticated);
    list_init(&connections->parked);
    list_init(&connections->leaderless);
    list_init(&connections->forwards);
}

void connections_free(struct connections *connections)
{
    assert(list_is_empty(&connections->all));
    for (int pool = 0; pool < FRAME_POOL_COUNT; pool++) {
        assert(connections->budget.used_bytes[pool] == 0);
    }
    assert(connections->responses.used_bytes == 0);
    block_pool_free(connections->pool);
    client_history_free(connections->history);
    buffer_free(&connections->error_counts);
    free(connections);
}

/* The reason to close the connection, or null. */
static const char *why_stale(const struct connection *connection, uint64_t now_ms,
                             uint64_t max_idle_ms)
{
    uint64_t quiet_ms = now_ms > connection->active_ms ? now_ms - connection->active_ms : 0;
    if (quiet_ms > UNREAD_MS && response_budget_is_wanted(connection)) {
        return "it read none of its responses for 5 s while others wait for memory";
    }
    if (connection_is_waiting(connection)) {
        return NULL; /* it waits for the broker */
    }
    if (connection->frame.length > 0 && connection->reading && quiet_ms > STALLED_FRAME_MS) {
        return "an incomplete request made no progress for 30 s";
    }
    if (connection->frame.charge.bytes > FRAME_EXEMPT_BYTES && connection->reading &&
        quiet_ms > CONTENDED_FRAME_MS && !list_is_empty(&connection->shard->connections->paused)) {
        return "an incomplete request made no progress for 5 s while others wait for memory";
    }
    if (connection->peer != NULL) {
        const struct connection_handler *handler = connection->shard->broker->connection_handler;
        bool has_gone = handler->peer_silent_ms(connection->peer, now_ms) > PEER_SILENT_MS;
        return has_gone ? "its node has sent nothing for 10 s" : NULL;
    }
    bool is_idle = connection->request_count == 0 && max_idle_ms > 0 && quiet_ms > max_idle_ms;
    return is_idle ? "it was idle for longer than connections.max.idle.ms" : NULL;
}

/* After a pause of this process, bytes that arrived meanwhile are still unread. */
static bool has_unread(const struct connection *connection)
{
    return connection->reading && transport_peek(connection->transport) == TRANSPORT_HAS_BYTES;
}

size_t connections_waiting_for_memory(const struct connections *connections)
{
    return list_length(&connections->paused) + list_length(&connections->responses.waiting);
}

static void log_memory_wait(struct connections *connections, const struct connection *oldest,
                            const char *holder, uint64_t now_ms)
{
    if (now_ms >= oldest->active_ms + LOGGED_WAIT_MS) {
        problem_note(
            PROBLEM_MEMORY_WAIT, ABOUT(.subject = view_text(holder)),
            "%zu connections of shard %d wait for memory that %s hold; the first is from %s.",
            connections_waiting_for_memory(connections), oldest->shard->number, holder,
            oldest->address);
    }
}

void connections_tick(struct shard *shard, uint64_t now_ms)
{
    struct connections *connections = shard->connections;
    struct list_link *paused = list_first(&connections->paused);
    struct list_link *waiting = list_first(&connections->responses.waiting);
    if (paused != NULL) {
        log_memory_wait(connections, container_of(paused, struct connection, paused),
                        "running requests", now_ms);
    }
    if (waiting != NULL) {
        log_memory_wait(connections, container_of(waiting, struct connection, turn.link),
                        "unsent responses", now_ms);
    }
    unauthenticated_tick(shard, now_ms);
    shared_bodies_expire(shard, now_ms);
    LIST_EACH(struct connection, connection, &connections->all, link) {
        const char *why =
            why_stale(connection, now_ms, shard->broker->connection_limits->max_idle_ms);
        if (why != NULL && !has_unread(connection)) {
            connection_close(connection, why);
        } else if (why == NULL && now_ms - connection->active_ms < 1000) {
            break; /* all that follow were active later */
        }
    }
}

bool connection_end_with_response(struct connection *connection)
{
    assert(connection->closing_when_idle);
    if (!connection->was_served || !connection_is_idle(connection)) {
        transport_cork(connection->transport, false);
        return false;
    }
    /* Closing alone would drop the response if a byte has just arrived. */
    transport_end_writing(connection->transport);
    connection_close(connection, NULL);
    return true;
}

bool connections_drain(struct shard *shard, bool all)
{
    uint64_t now_ms = clock_monotonic_ms();
    assert(atomic_load(&shard->broker->stopping));
    struct list_link *next;
    for (struct list_link *link = list_first(&shard->connections->all); link != NULL; link = next) {
        struct connection *connection = container_of(link, struct connection, link);
        next = list_next(&shard->connections->all, link);
        if (connection->peer != NULL || (connection->came_late && !all)) {
            continue;
        }
        connection->closing_when_idle = true;
        transport_acknowledge_now(connection->transport);
        if (connection->active_ms + QUIET_MS <= now_ms && connection_is_idle(connection)) {
            connection_close(connection, NULL);
        }
    }
    return connection_register_is_empty(shard->broker->connection_register);
}

void connections_close_all(struct shard *shard)
{
    struct list_link *link;
    while ((link = list_first(&shard->connections->all)) != NULL) {
        connection_close(container_of(link, struct connection, link), NULL);
    }
}
