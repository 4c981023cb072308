/* Backpressure on responses: limits the encoded bytes that one shard's clients have not read yet.
 *
 * A connection is charged until its output is empty. While the budget is full:
 *
 *   - a connection with unsent responses is not read;
 *   - a request waits if its API has had a large response since the budget was last empty;
 *   - if one waits, a connection that holds memory and reads nothing is closed.
 *
 * So the APIs that fill the budget wait for it, and heartbeats and writes go on.
 *
 * Records count in the node's CLIENT_RESPONSES instead, unless they are sent from a file. A block
 * counts once with its whole size, however many responses hold parts of it.
 *
 * Requests that have begun still get their responses, so they can exceed the budget.
 *
 * A response holds at most 1/4 of the share of records, or 1/64 above half, but always one
 * batch. Above 3/4, connections that hold records and read nothing are closed. With TLS, records
 * from a file count too. The kernel's socket buffers do not. */
#ifndef OTTLA_BROKER_NET_RESPONSE_BUDGET_H
#define OTTLA_BROKER_NET_RESPONSE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/block.h"
#include "base/list.h"
#include "broker/net/clients/client_memory.h"

struct connection;
struct shard;

enum {
    RESPONSE_LARGE_BYTES = 16 * 1024,
    RESPONSE_HELD_BYTES = 4 * 1024, /* a connection with a smaller charge is never closed */
    RESPONSE_GAP_BYTES =
        2560, /* libevent's two chains for a partition's records, and their range */
};

struct response_budget {
    size_t used_bytes;
    uint64_t large_apis[2]; /* a bit for each API key; the last one stands for all higher keys */
    struct list waiting;    /* the `turn` tasks of connections, oldest first */
};

/* The records in a connection's output that take memory. */
struct unsent_records {
    size_t slice_count;
    size_t copied_bytes;
    struct client_claim claim;
};

/* Whether the shard's unsent responses exceed their share. */
bool response_budget_is_full(const struct shard *shard);

/* Whether a request of this API may begin. If not, the connection resumes when there is room. */
bool response_budget_admits(struct connection *connection, int16_t api_key);

/* Counts a response that was added to the connection's output. */
void response_budget_charge(struct connection *connection, int16_t api_key, size_t bytes,
                            bool is_large);

/* Returns bytes to the budget, and resumes the waiting connections if there is room. */
void response_budget_release(struct shard *shard, size_t bytes);

/* Whether the connection's output holds memory that other clients need. */
bool response_budget_is_wanted(const struct connection *connection);

/* The max bytes of records that a new response should hold in memory. */
size_t response_budget_room(const struct shard *shard);

/* Whether a response may hold these bytes of records. If not, the connection is paused. */
bool response_budget_admits_records(struct connection *connection,
                                    const struct client_origin *origin, size_t bytes);

/* Appends records to the output by reference. */
void response_budget_add_slice(struct connection *connection, struct slice slice);

/* Counts records that were copied for the output. */
void response_budget_add_copy(struct connection *connection, size_t bytes);

/* The output has shrunk to this length. */
void response_budget_records_left(struct connection *connection, size_t length);

#endif
