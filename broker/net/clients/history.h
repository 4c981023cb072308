/* The clients of a shard: its open connections, and the last ones that were closed. */
#ifndef OTTLA_BROKER_NET_CLIENTS_HISTORY_H
#define OTTLA_BROKER_NET_CLIENTS_HISTORY_H

#include "broker/net/clients/activity.h"

struct client_history;
struct connection;
struct connections;
struct shard;

struct client_entry {
    struct view listener;
    struct view address;
    struct view user;
    struct view software_name;
    struct view software_version;
    struct view close_reason; /* null: it is open */
    const struct client_activity *activity;
    uint64_t sent_bytes;
    uint64_t active_ms; /* monotonic */
    int64_t closed_ms;  /* -1: it is open */
};

/* Notes why the connection closes, and reports a reason before its login. For a null reason, the
 * connection's state tells. */
void client_history_closing(struct connection *connection, const char *reason);

/* Takes the activity and the reason of a closed connection, after its last request. */
void client_history_add(struct connection *connection);

/* Adds the traffic of the shard's connections since the last call to the node's rates. */
void client_history_count(struct shard *shard);

/* Notes in the node's rates that a Produce of this connection has been slow. */
void client_history_note_wait(const struct connection *connection);

/* Visits the open or the closed connections of clients. An entry is valid during its call. */
void client_history_each(const struct connections *connections, bool of_closed,
                         void (*visit)(void *context, const struct client_entry *entry),
                         void *context);

/* Null is allowed. */
void client_history_free(struct client_history *history);

#endif
