/* Connections that exceed a limit on a listener that other nodes use. Only the first requests tell
 * a node from a client, so they are accepted on probation: a node passes, and a client is closed
 * or, above max.connection.creation.rate, delayed (broker/request/parking.h). */
#ifndef OTTLA_BROKER_NET_PROBATION_H
#define OTTLA_BROKER_NET_PROBATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"

struct connection;

/* Connections over a limit, of all shards together. Beyond it, the oldest are closed. */
enum { PROBATION_MAX_CONNECTIONS = 128 };

struct probation {
    struct connection *connection;
    struct shard_timer timer;
    struct list_link link; /* in the shard's list, if it is over a limit */
    bool is_over_limit;    /* else it is only delayed */
    struct list held;      /* the requests of a delayed client */
    void (*start_held)(struct list *held);
};

/* Closes the connection unless it soon proves to be a node's. */
void probation_begin(struct connection *connection);

/* Holds a client's requests for so long. */
void probation_delay(struct connection *connection, uint32_t delay_ms);

/* The connection is a node's, or closed. Starts the held requests; does nothing without probation.
 */
void probation_end(struct connection *connection);

#endif
