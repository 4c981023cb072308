/* The traffic of each application in the last five minutes, with that of its closed connections. An
 * application is a name from the client id, a user and a library.
 *
 * Requests only raise their connection's counters. A shard adds their growth to the node's table
 * every few seconds, and when a connection closes. A node without a table counts nothing. */
#ifndef OTTLA_BROKER_NET_CLIENTS_RATES_H
#define OTTLA_BROKER_NET_CLIENTS_RATES_H

#include "base/arena.h"
#include "broker/net/clients/history.h"

struct client_rates;

enum { RATES_APPLICATIONS = 256 }; /* further ones count as RATES_OTHERS */
#define RATES_OTHERS "(others)"

enum rate_window { RATE_30_S, RATE_1_MIN, RATE_5_MIN, RATE_WINDOWS };

struct application {
    struct view name;
    struct view user;
    struct view software_name;
    struct view software_version;
    struct view host; /* of its latest traffic */
    /* Since it was last idle for five minutes: all traffic, and that of closed connections. */
    uint64_t totals[CLIENT_COUNTERS];
    uint64_t closed[CLIENT_COUNTERS];
    uint64_t waited_ms; /* monotonic: of its last slow Produce; 0: none */
    double per_second[RATE_WINDOWS][CLIENT_COUNTERS];
};

/* client_rates_free accepts null. */
struct client_rates *client_rates_new(void);
void client_rates_free(struct client_rates *rates);

/* Adds the growth of a connection's counters since its last call, and updates `counted`. */
void client_rates_add(struct client_rates *rates, const struct client_entry *entry,
                      uint64_t counted[CLIENT_COUNTERS]);

/* A Produce of this connection has been slow, and not because of a quota. */
void client_rates_note_wait(struct client_rates *rates, const struct client_entry *entry);

/* Copies of the applications. The arena must have room. */
struct application *client_rates_copy(struct client_rates *rates, struct arena *arena,
                                      int32_t *count);

#endif
