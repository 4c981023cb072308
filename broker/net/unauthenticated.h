/* The connections of secured listeners that have not authenticated yet: their deadline and memory.
 *
 * They take nothing from the frame budget, so they cannot make authenticated clients wait. A small
 * frame is always admitted. TLS state and larger frames are charged to a pool, and when the pool is
 * full, the connections that were charged first are closed. */
#ifndef OTTLA_BROKER_NET_UNAUTHENTICATED_H
#define OTTLA_BROKER_NET_UNAUTHENTICATED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"

struct connection;

enum {
    UNAUTHENTICATED_POOL_BYTES = 48 * 1024 * 1024, /* of all shards together */
    UNAUTHENTICATED_FREE_FRAME_BYTES = 4 * 1024,
    UNAUTHENTICATED_READ_AHEAD_BYTES = 1024,
    UNAUTHENTICATED_MAX_FRAMES = 16,
};

/* A connection's part. Zeroed: it needs no authentication, or has finished it. */
struct unauthenticated {
    struct list_link link;
    struct list_link charged;
    uint64_t opened_ms; /* monotonic */
    size_t frame_bytes; /* charged */
    unsigned frame_count;
    bool awaits_tls; /* the end of the handshake is not reported yet */
    bool has_tls;
};

/* A shard's part. */
struct unauthenticated_set {
    struct list all;     /* oldest first */
    struct list charged; /* charged first, first */
    size_t charged_bytes;
    unsigned handshakes; /* begun in this turn of the loop */
    struct shard_task end_of_turn;
};

/* Starts with none. */
void unauthenticated_set_init(struct unauthenticated_set *set);

/* Adds a new connection of a secured listener, which has entered its shard. */
void unauthenticated_add(struct connection *connection);

/* It has authenticated or is closed. Nothing happens if it was removed before. */
void unauthenticated_remove(struct connection *connection);

/* Bytes have arrived: starts TLS if the listener has it and that is not done yet. False if they
 * must stay unread until a later turn, so that a crowd of handshakes cannot hold the loop. */
MUST_USE bool unauthenticated_start_tls(struct connection *connection);

/* Its frame's buffer is to have this size. Other connections may be closed to make room. */
void unauthenticated_charge_frame(struct connection *connection, size_t bytes);

/* Closes the connections whose deadline has passed. */
void unauthenticated_tick(struct shard *shard, uint64_t now_ms);

/* Whether the connection has yet to authenticate for the first time. */
static inline bool unauthenticated_is_pending(const struct unauthenticated *state)
{
    return list_contains(&state->link);
}

#endif
