/* What a partition knows about its idempotent producers (KIP-98): the epoch and the last five
 * batches of each producer id, so that a batch sent again is recognised and a gap is refused.
 *
 * Two layers: batches that are committed (in the log), and on the leader batches that are proposed
 * but not committed yet. A check looks at both. Proposed batches become committed with
 * producer_state_update, or vanish with producer_state_drop_proposed when leadership is lost.
 *
 * Sequences count records and wrap from 2147483647 to 0. A producer id without state passes at any
 * sequence, and the caller decides (is_unverified). Entries expire, and are evicted when their
 * table or its pool is too large, the longest idle first.
 */
#ifndef OTTLA_STORAGE_PRODUCER_STATE_H
#define OTTLA_STORAGE_PRODUCER_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/list.h"
#include "base/status.h"
#include "base/view.h"

enum {
    PRODUCER_BATCHES_KEPT = 5,
    /* After this long without a batch a producer is idle: stock clients have stopped retrying. */
    PRODUCER_IDLE_MS = 5 * 60 * 1000,
    PRODUCER_TABLE_IDLE_MAX = 100000, /* a larger table evicts its idle producers */
    PRODUCER_TABLE_FULL = 250000,     /* the leader slows clients that add to a larger one */
    PRODUCER_TABLE_MAX = 300000,      /* its snapshot then has at most 64 MiB */
    PRODUCER_ENTRY_BYTES = 248,       /* with one batch, and its range of past producers */
};

/* The tables of many logs on one thread, whose memory is limited together. */
struct producer_pool {
    struct list tables; /* those that have producers, in the order of eviction */
    size_t table_count;
    size_t count;
    size_t bytes;
    int64_t now_ms; /* monotonic; its owner advances it */
    uint64_t idle_evictions;
    uint64_t early_evictions; /* of producers that were not idle yet */
};

/* A batch of an idempotent producer, as its header says. */
struct producer_batch {
    int64_t producer_id;
    int16_t epoch;
    int32_t base_sequence; /* -1: a coordinator's batch in a transaction; only for update */
    int32_t record_count;
    int64_t base_offset;
    int64_t last_offset;
    int64_t timestamp_ms; /* max timestamp of the batch: answered to a duplicate, and for expiry */
    bool is_transactional;
};

enum producer_verdict {
    PRODUCER_ACCEPT,
    PRODUCER_DUPLICATE,          /* in the log: answer with base_offset and timestamp_ms */
    PRODUCER_DUPLICATE_PROPOSED, /* proposed: answer when base_offset is committed */
    PRODUCER_OUT_OF_ORDER,       /* OUT_OF_ORDER_SEQUENCE_NUMBER */
    PRODUCER_FENCED              /* the epoch is older than the known one: INVALID_PRODUCER_EPOCH */
};

struct producer_answer {
    enum producer_verdict verdict;
    int64_t base_offset;  /* of the original, for duplicates; else -1 */
    int64_t timestamp_ms; /* of the original, for duplicates; else -1 */
    /* Of a batch that leaves out others of its epoch: what was expected instead, and where the last
     * batch of the producer ends. Else -1. */
    int32_t missing_sequence;
    int64_t last_offset;
    bool is_unverified; /* accepted above sequence 0, only because the producer is unknown */
    bool is_new;        /* the table has no entry for the producer */
};

struct producer_state;

/* Whether a producer comes to the one sequence after the other: what is less than half of all of
 * them ahead is later. */
bool sequence_is_later(int32_t sequence, int32_t than);

/* An empty table. Costs nothing but a pointer until the first update. */
struct producer_state *producer_state_new(size_t entry_limit);

/* Makes a new table count in the pool, which must outlive it. Without one, no producer is idle. */
void producer_state_set_pool(struct producer_state *state, struct producer_pool *pool);

/* After recovery: orders the producers by their last offsets, and takes the timestamps of their
 * last batches for the times of their arrival. */
void producer_state_recovered(struct producer_state *state, int64_t wall_ms);

/* Evicts producers until the pool has at most `max_bytes`, in at most `max_steps` steps. It takes
 * the longest idle ones of the larger tables, and none with a pending batch or an open transaction.
 * With `is_urgent` it also takes those that are not idle yet. */
void producer_pool_trim(struct producer_pool *pool, size_t max_bytes, bool is_urgent,
    size_t max_steps);

/* Null is allowed. */
void producer_state_free(struct producer_state *state);

/* Judges a batch (offsets in it are not looked at) against what is committed and proposed. */
struct producer_answer producer_state_check(const struct producer_state *state,
    const struct producer_batch *batch);

/* How far a producer has come, with its proposed batches. Each field is -1 if it is unknown. */
struct producer_position {
    int16_t epoch;
    int32_t last_sequence; /* in that epoch */
};

/* The position that producer_state_check judges by. */
struct producer_position producer_state_position(const struct producer_state *state,
    int64_t producer_id);

/* Remembers a batch that was given offsets and proposed. It must have been accepted. */
void producer_state_propose(struct producer_state *state, const struct producer_batch *batch);

/* Forgets proposed batches with base_offset >= offset. */
void producer_state_drop_proposed(struct producer_state *state, int64_t offset);

/* The batch is in the log. It is trusted: no check. Ends the proposal with the same offset. */
void producer_state_update(struct producer_state *state, const struct producer_batch *batch);

/* Forgets committed batches that reach `offset` or beyond it: a snapshot was ahead of what a power
 * loss left of the log (write caching). */
void producer_state_forget_from(struct producer_state *state, int64_t offset);

/* A transaction marker (control batch) of the producer is in the log at `offset`: its transaction
 * is over, and the marker's epoch counts from now on. */
void producer_state_end_transaction(struct producer_state *state, int64_t producer_id,
    int16_t epoch, int32_t coordinator_epoch, int64_t offset, int64_t timestamp_ms);

/* No snapshot will be taken as of an offset below this one: releases what was kept for that. */
void producer_state_release_history(struct producer_state *state, int64_t offset);

/* The number of open transactions. */
size_t producer_state_open_count(const struct producer_state *state);

/* First offset of the oldest open transaction; -1 when there is none (the last stable offset is
 * then the high watermark). */
int64_t producer_state_first_open_offset(const struct producer_state *state);

/* The id of that transaction's producer, or -1. */
int64_t producer_state_first_open_id(const struct producer_state *state);

/* Forgets up to 16,384 producers that have been idle for expire_ms by the pool's clock, and have
 * neither proposed batches nor an open transaction. Returns how many. A recovered producer's idle
 * time is only an estimate, so it stays if its last batch is at or above `recent_offset`. */
size_t producer_state_expire(struct producer_state *state, int64_t expire_ms,
                             int64_t recent_offset);

/* Where the producers of a log lie, for a replica that copies it. */
struct producer_horizon {
    int64_t known_from;  /* each producer with state has its last batch at or above this offset */
    int64_t active_from; /* no batch below this one may still be retried */
    int64_t kept_from;   /* no batch below this one is among a producer's last five */
};

/* The horizon of a log that ends at this offset. It visits every producer. */
struct producer_horizon producer_state_horizon(const struct producer_state *state, int64_t end);

/* Makes the producer idle, because its last batch is a copy of an old one. With `forgets` it goes
 * at once, unless it has a transaction. */
void producer_state_set_idle(struct producer_state *state, int64_t producer_id, bool forgets);

/* Forgets the producers whose last batch is below the offset, unless they have a transaction. */
void producer_state_forget_below(struct producer_state *state, int64_t offset);

/* How many producer ids are known. */
size_t producer_state_count(const struct producer_state *state);

/* One producer as DescribeProducers and snapshots show it. */
struct producer_info {
    int64_t producer_id;
    int16_t epoch;
    int32_t last_sequence; /* -1 when nothing but a marker is known */
    int64_t last_offset;
    int32_t offset_delta;  /* last_offset minus base offset of the last batch */
    int64_t timestamp_ms;
    int32_t coordinator_epoch;
    int64_t transaction_first_offset; /* -1 when none is open */
};

/* The committed state of one producer; false when unknown, and `info` is then unchanged. */
bool producer_state_find(const struct producer_state *state, int64_t producer_id,
    struct producer_info *info);

/* Calls `each` for every producer, committed state only, in order of producer id. */
void producer_state_each(const struct producer_state *state,
    void (*each)(void *context, const struct producer_info *info), void *context);

/* Adds or replaces a producer from a snapshot; only its last batch is known then. */
void producer_state_put(struct producer_state *state, const struct producer_info *info);

/* Appends the committed state as of `below` in Kafka's .snapshot format (ProducerSnapshot version
 * 1: one entry for each producer, with its last batch), and behind it the batches before the last
 * ones. Batches that reach `below` or lie beyond are left out; INT64_MAX leaves out none.
 * The open transactions are exactly those that were open at `below`. */
void producer_state_save(const struct producer_state *state, int64_t below,
    struct buffer *out);

/* Replaces the state by a snapshot's. STATUS_CORRUPT when its check fails, STATUS_UNSUPPORTED for
 * another version; the table is empty then. */
MUST_USE enum status producer_state_load(struct producer_state *state, struct view snapshot);

#endif
