/* The inside of struct producer_state, shared by producer_state.c and producer_eviction.c. */
#ifndef OTTLA_STORAGE_PRODUCER_TABLE_H
#define OTTLA_STORAGE_PRODUCER_TABLE_H

#define HASH_FUNCTION HASH_FNV /* the default one has implicit fallthroughs */
#include <uthash.h>

#include "base/list.h"
#include "storage/producer_state.h"

struct kept_batch {
    int32_t base_sequence; /* -1: known only by its last sequence, from a snapshot */
    int32_t last_sequence;
    int16_t epoch;
    int64_t base_offset;
    int64_t last_offset;
    int64_t timestamp_ms;
};

/* A marker, with the state that it replaced: a snapshot below the marker needs that. */
struct marker_undo {
    struct list_link by_offset; /* in the state's history */
    struct list_link of_producer;
    struct producer *producer;
    int64_t offset;
    int64_t transaction_first_offset;
    int32_t coordinator_epoch;
    int16_t epoch;
};

struct producer {
    int64_t id;
    int16_t epoch;
    uint16_t kept_count;
    uint16_t proposed_count;
    uint16_t proposed_capacity;
    int32_t coordinator_epoch;
    int64_t transaction_first_offset; /* -1: none open */
    int64_t last_timestamp_ms;
    int64_t used_ms;         /* on the pool's clock */
    struct kept_batch *kept; /* oldest first; `only_kept` until there is a second one */
    struct kept_batch only_kept;
    struct kept_batch *proposed; /* oldest first */
    struct list_link by_use;
    struct list_link by_first_offset; /* while a transaction is open */
    struct list history;              /* struct marker_undo, oldest first */
    UT_hash_handle hh;
};

struct producer_state {
    struct producer *by_id;
    struct list by_use; /* longest idle first */
    struct list open;   /* producers with an open transaction, oldest transaction first */
    struct list history;
    struct producer_pool *pool; /* may be null */
    struct list_link in_pool;
    bool is_recovered; /* then the used_ms of older entries come from their records' timestamps */
    int64_t recovered_ms;
    size_t limit;
    size_t proposed_count;
    size_t open_transactions;
};

/* Whether the entry must stay: it has a proposed batch, an open transaction or a recent marker. */
static inline bool is_busy(const struct producer *producer)
{
    return producer->proposed_count > 0 || producer->transaction_first_offset >= 0 ||
           !list_is_empty(&producer->history);
}

/* Removes and frees an entry without marker history. */
void remove_producer(struct producer_state *state, struct producer *producer);

/* Evicts entries of a large table, before one is added. */
void producer_table_make_room(struct producer_state *state);

#endif
