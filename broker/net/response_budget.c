/* The count of a shard's unsent responses, and the queue of the connections that wait for room. */
#include "broker/net/response_budget.h"

#include <assert.h>

#include "broker/net/connection.h"

enum { LAST_BIT = 127 };

static unsigned bit_of(int16_t api_key)
{
    return api_key >= 0 && api_key < LAST_BIT ? (unsigned)api_key : LAST_BIT;
}

bool response_budget_is_full(const struct shard *shard)
{
    return shard->connections->responses.used_bytes >
           shard->broker->connection_limits->max_unsent_bytes;
}

bool response_budget_admits(struct connection *connection, int16_t api_key)
{
    struct response_budget *budget = &connection->shard->connections->responses;
    unsigned bit = bit_of(api_key);
    if (!response_budget_is_full(connection->shard) ||
        (budget->large_apis[bit / 64] >> bit % 64 & 1) == 0) {
        return true;
    }
    list_push_back(&budget->waiting, &connection->turn.link);
    return false;
}

void response_budget_charge(struct connection *connection, int16_t api_key, size_t bytes,
                            bool is_large)
{
    struct response_budget *budget = &connection->shard->connections->responses;
    if (connection->peer != NULL) {
        return;
    }
    connection->unsent_bytes += bytes;
    budget->used_bytes += bytes;
    if (is_large) {
        budget->large_apis[bit_of(api_key) / 64] |= (uint64_t)1 << bit_of(api_key) % 64;
    }
}

void response_budget_release(struct shard *shard, size_t bytes)
{
    struct response_budget *budget = &shard->connections->responses;
    assert(budget->used_bytes >= bytes);
    budget->used_bytes -= bytes;
    if (budget->used_bytes == 0) {
        budget->large_apis[0] = 0;
        budget->large_apis[1] = 0;
    }
    if (!list_is_empty(&budget->waiting) && !response_budget_is_full(shard)) {
        list_append_all(&shard->queued, &budget->waiting);
    }
}
