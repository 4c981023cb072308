/* Backpressure on responses: limits the encoded bytes that one shard's clients have not read yet.
 *
 * A connection is charged until its output is empty. Records are not counted, because they are
 * file ranges or parts of log tails. While the budget is full:
 *
 *   - a connection with unsent responses is not read;
 *   - a request waits if its API has had a large response since the budget was last empty;
 *   - if one waits, a connection that holds memory and reads nothing is closed.
 *
 * So the APIs that fill the budget wait for it, and heartbeats and writes go on.
 */
#ifndef OTTLA_BROKER_NET_RESPONSE_BUDGET_H
#define OTTLA_BROKER_NET_RESPONSE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct connection;
struct shard;

enum {
    RESPONSE_LARGE_BYTES = 16 * 1024,
    RESPONSE_HELD_BYTES = 4 * 1024, /* a connection with a smaller charge is never closed */
};

struct response_budget {
    size_t used_bytes;
    uint64_t large_apis[2]; /* a bit for each API key; the last one stands for all higher keys */
    struct list waiting;    /* the `turn` tasks of connections, oldest first */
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

#endif
