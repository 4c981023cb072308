/* The count of a shard's unsent responses, and the queue of the connections that wait for room. */
#include "broker/net/response_budget.h"

#include <assert.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/connection.h"

enum { LAST_BIT = 127 };
enum { ROOM_PART = 4, TIGHT_ROOM_PART = 64 }; /* of the share of records */

struct held_slice {
    struct connection *connection;
    struct block *block;
};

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

bool response_budget_is_wanted(const struct connection *connection)
{
    const struct shard *shard = connection->shard;
    const struct unsent_records *records = &connection->records;
    if (records->slice_count > 0 || records->copied_bytes >= RESPONSE_HELD_BYTES) {
        size_t limit = client_memory_limit(shard, CLIENT_RESPONSES);
        if (client_memory_used(shard, CLIENT_RESPONSES) > limit / 4 * 3) {
            return true;
        }
    }
    return connection->unsent_bytes >= RESPONSE_HELD_BYTES &&
           !list_is_empty(&shard->connections->responses.waiting);
}

size_t response_budget_room(const struct shard *shard)
{
    bool is_tight = client_memory_is_tight(shard, CLIENT_RESPONSES);
    return client_memory_limit(shard, CLIENT_RESPONSES) / (is_tight ? TIGHT_ROOM_PART : ROOM_PART);
}

bool response_budget_admits_records(struct connection *connection,
                                    const struct client_origin *origin, size_t bytes)
{
    struct shard *shard = connection->shard;
    /* A response has at least one batch, which may be larger than the share. */
    size_t asked = min_u64(bytes, client_memory_limit(shard, CLIENT_RESPONSES) / 16);
    const struct client_demand demand = {CLIENT_RESPONSES, asked, origin,
                                         &connection->records.claim};
    if (origin == NULL || connection->closed || client_memory_admit(shard, &demand)) {
        return true;
    }
    connection_mute(connection, CLIENT_PAUSE_MS);
    return false;
}

static void slice_sent(const void *data, size_t length, void *argument)
{
    struct held_slice *held = argument;
    (void)data;
    (void)length;
    held->connection->records.slice_count--;
    if (atomic_fetch_sub_explicit(&held->block->responses, 1, memory_order_relaxed) == 1) {
        client_memory_add(held->connection->shard, CLIENT_RESPONSES,
                          -(int64_t)held->block->capacity);
    }
    block_unref(held->block);
    memory_free(held);
}

void response_budget_add_slice(struct connection *connection, struct slice slice)
{
    struct held_slice *held = memory_new(sizeof *held);
    *held = (struct held_slice){connection, block_ref(slice.block)};
    connection->records.slice_count++;
    if (atomic_fetch_add_explicit(&slice.block->responses, 1, memory_order_relaxed) == 0) {
        client_memory_add(connection->shard, CLIENT_RESPONSES, (int64_t)slice.block->capacity);
    }
    evbuffer_add_reference(connection->out, slice.data, slice.length, slice_sent, held);
}

void response_budget_add_copy(struct connection *connection, size_t bytes)
{
    connection->records.copied_bytes += bytes;
    client_memory_add(connection->shard, CLIENT_RESPONSES, (int64_t)bytes);
}

void response_budget_records_left(struct connection *connection, size_t length)
{
    struct unsent_records *records = &connection->records;
    if (records->copied_bytes > length) {
        client_memory_add(connection->shard, CLIENT_RESPONSES,
                          -(int64_t)(records->copied_bytes - length));
        records->copied_bytes = length;
    }
    if (length == 0 && records->claim.bytes > 0) {
        client_memory_unclaim(connection->shard, CLIENT_RESPONSES, &records->claim);
    }
}
