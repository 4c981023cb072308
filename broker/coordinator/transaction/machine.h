/* The transaction coordinator's state, and the steps that its files share. */
#ifndef OTTLA_BROKER_COORDINATOR_TRANSACTION_MACHINE_H
#define OTTLA_BROKER_COORDINATOR_TRANSACTION_MACHINE_H

#include <uthash.h>

#include "base/buffer.h"
#include "broker/coordinator/common/timers.h"
#include "broker/coordinator/transaction/coordinator.h"
#include "broker/coordinator/transaction/records.h"

enum transaction_timer_kind {
    TIMER_STATE,       /* an Ongoing transaction times out, or an idle id expires */
    TIMER_PARKED,      /* requests have waited too long for markers */
    TIMER_PRODUCER_ID, /* requests that lack a producer id run again */
};

/* A transactional id. */
struct transaction {
    UT_hash_handle hh;
    struct view id; /* owned */
    struct transaction_value value;
    /* The epoch before the producer's own last bump, which it sends again in a retry; -1: none. The
     * log does not hold it. */
    int16_t last_epoch;
    size_t counted_bytes; /* common/state_memory.h */
    struct coordinator_timer state_timer;
    struct coordinator_timer parked_timer;
    struct list parked;       /* requests that wait for the end of a Prepare state */
    struct list_link changed; /* in the coordinator's, until its record is made */
    struct list_link idle;    /* in the coordinator's, unless a transaction is open */
    struct commit_wait wait;  /* for the commit of its Prepare state */
};

struct transaction_coordinator {
    struct transaction_config config;
    struct transaction_host host;
    struct transaction *transactions; /* by id */
    size_t id_units;                  /* counted against max_ids */
    size_t idle_count;
    struct list idle; /* longest idle first */
    struct coordinator_timers timers;
    struct coordinator_timer producer_id_timer;
    struct list lacking_id; /* requests that wait for a producer id */

    struct list changed;   /* transactions whose record is not made yet */
    struct buffer records; /* made and not appended: lengths, key and value of each */
    size_t record_count;
    size_t batch_bytes;
    struct list unflushed; /* struct commit_wait without a batch id */
    struct list waiting;   /* struct commit_wait, by batch id */
    uint64_t appended_id;
    uint64_t committed_id;
    int64_t marker_count;

    int64_t now_ms;
    bool is_loaded;
    bool is_unavailable; /* the log has a value that this build cannot read */
};

static inline bool transaction_is_preparing(const struct transaction *transaction)
{
    return transaction->value.state == TRANSACTION_PREPARE_COMMIT ||
           transaction->value.state == TRANSACTION_PREPARE_ABORT;
}

static inline struct transaction_request *request_of_link(struct list_link *link)
{
    return container_of(link, struct transaction_request, wait.link);
}

/* transaction.c */

/* The transaction, or null. */
struct transaction *transaction_find(const struct transaction_coordinator *coordinator,
                                     struct view id);

/* Adds one in the state Empty, without a producer id. */
struct transaction *transaction_new(struct transaction_coordinator *coordinator, struct view id);

/* Removes one from memory. No request may be parked in it. */
void transaction_free(struct transaction_coordinator *coordinator, struct transaction *transaction);

/* Expires the longest idle ids until a new one fits; false if the others are all open. */
bool transaction_make_room(struct transaction_coordinator *coordinator, struct view id);

/* Expires a few ids that have been idle for TRANSACTION_IDLE_MS, if the node's share is full. */
void transaction_expire_for_memory(struct transaction_coordinator *coordinator);

/* The memory of a transactional id, without its partitions. */
size_t transaction_bytes(struct view id);

/* Removes an idle id from memory and from the log. */
void transaction_expire(struct transaction_coordinator *coordinator,
                        struct transaction *transaction);

/* Enters it in the list of idle ids or takes it out, as its state says. */
void transaction_sort_in(struct transaction_coordinator *coordinator,
                         struct transaction *transaction);

/* Starts the timer of its state. */
void transaction_start_timer(struct transaction_coordinator *coordinator,
                             struct transaction *transaction);

/* Moves to the state and notes the change. Call it before changing other fields of the value. */
void transaction_enter(struct transaction_coordinator *coordinator, struct transaction *transaction,
                       enum transaction_state state);

/* Moves to PrepareCommit or PrepareAbort; version 2 raises the epoch. Returns false, and changes
 * nothing, if the epoch is exhausted and no producer id is at hand. */
bool transaction_prepare(struct transaction_coordinator *coordinator,
                         struct transaction *transaction, enum transaction_outcome outcome,
                         int16_t version);

/* The Prepare state is committed: has the markers written, or completes if there are none. */
void transaction_write_markers(struct transaction_coordinator *coordinator,
                               struct transaction *transaction);

/* Moves from a Prepare state to its Complete state, and runs the parked requests. */
void transaction_complete(struct transaction_coordinator *coordinator,
                          struct transaction *transaction);

/* changes.c */

/* Makes the record of the transaction as it is now, if it has changed. */
void changes_put(struct transaction_coordinator *coordinator, struct transaction *transaction);

/* Makes a tombstone for it. */
void changes_put_tombstone(struct transaction_coordinator *coordinator,
                           struct transaction *transaction);

/* Lets it wait until all changes so far are committed. */
void changes_await(struct transaction_coordinator *coordinator, struct commit_wait *wait);

/* Responds with the error code when all changes so far are committed. */
void changes_respond(struct transaction_coordinator *coordinator,
                     struct transaction_request *request, enum kafka_error error);

/* requests.c */

/* Serves a request, or parks it. */
void requests_run(struct transaction_coordinator *coordinator, struct transaction_request *request);

/* Runs the requests of the list again, in order. */
void requests_resume(struct transaction_coordinator *coordinator, struct list *requests);

/* describe.c: these fill in the result and return its error code. `transaction` may be null. */
enum kafka_error describe_transaction(const struct transaction *transaction,
                                      struct transaction_request *request);
enum kafka_error describe_all(const struct transaction_coordinator *coordinator,
                              struct transaction_request *request);

#endif
