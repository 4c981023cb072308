/* The transaction coordinator of one __transaction_state partition, as a pure state machine. It
 * follows Kafka's rules for both protocol versions (KIP-98 with KIP-360, and KIP-890).
 *
 * A change takes effect in memory at once and is appended at the next flush. Nothing leaves the
 * machine, neither a response nor a marker, until every change before it is committed. So requests
 * of one producer can follow each other within one disk sync, and the machine never has to undo a
 * change: after a failed append its host discards it and loads a new one.
 *
 *   Empty, CompleteCommit, CompleteAbort --add--> Ongoing --end, timeout, fence--> PrepareCommit,
 *   PrepareAbort --markers written--> CompleteCommit, CompleteAbort
 *
 * A request that meets a Prepare state waits for its end, where Kafka makes the client back off.
 * After 1 s it gets CONCURRENT_TRANSACTIONS.
 *
 * Each id has one timer: the timeout of its open transaction, or its expiry. After a failover
 * the time counts from the stored start, or from now if that is in the future. An abort by the
 * coordinator raises the epoch; at epoch 32766 the markers get 32767, and the producer a new id.
 *
 * As in Kafka, the log does not hold the epoch before an InitProducerId. A producer that repeats
 * that request across a failover is fenced, and has to restart. */
#ifndef OTTLA_BROKER_COORDINATOR_TRANSACTION_COORDINATOR_H
#define OTTLA_BROKER_COORDINATOR_TRANSACTION_COORDINATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/list.h"
#include "base/view.h"
#include "broker/coordinator/common/exchange.h"
#include "broker/coordinator/transaction/partition_set.h"
#include "messages/describe_transactions.h"
#include "messages/errors.h"
#include "messages/list_transactions.h"
#include "protocol/transaction_history.h"

struct transaction_coordinator;

/* The numbers are those in the log. The last two are names only: no transaction has them here. */
enum transaction_state {
    TRANSACTION_EMPTY,
    TRANSACTION_ONGOING,
    TRANSACTION_PREPARE_COMMIT,
    TRANSACTION_PREPARE_ABORT,
    TRANSACTION_COMPLETE_COMMIT,
    TRANSACTION_COMPLETE_ABORT,
    TRANSACTION_DEAD,
    TRANSACTION_PREPARE_EPOCH_FENCE,
    TRANSACTION_STATE_COUNT
};

enum {
    /* The transaction version from which every end of a transaction raises the epoch. */
    TRANSACTION_VERSION_2 = 2,
    /* The highest epoch that a producer gets. The one above is left for its last markers. */
    TRANSACTION_LAST_EPOCH = INT16_MAX - 1,
    /* How long a request waits for markers or a producer id before it gets a retriable error. */
    TRANSACTION_WAIT_MS = 1000,
    /* A transactional id counts once more towards max_ids for each this many bytes. */
    TRANSACTION_ID_UNIT_BYTES = 256,
    /* While the memory is full, an id that has been idle for this long expires early. */
    TRANSACTION_IDLE_MS = 60 * 60 * 1000,
};

struct transaction_config {
    int64_t id_expiration_ms; /* transactional.id.expiration.ms */
    size_t max_ids;           /* ottla.transactional.ids.max */
    int64_t marker_base;      /* markers are numbered above this */
};

enum transaction_operation {
    TRANSACTION_INIT,   /* InitProducerId */
    TRANSACTION_ADD,    /* AddPartitionsToTxn, AddOffsetsToTxn */
    TRANSACTION_VERIFY, /* AddPartitionsToTxn with verifyOnly */
    TRANSACTION_END,
    TRANSACTION_IMPORT, /* the id as a mirror's source has it */
    TRANSACTION_DESCRIBE,
    TRANSACTION_LIST,
};

/* A transaction is listed if it passes every filter. */
struct transaction_filter {
    unsigned states;             /* a bit for each state that passes */
    const int64_t *producer_ids; /* sorted; none: all pass */
    size_t producer_id_count;
    int64_t longer_than_ms; /* negative: all pass */
};

/* Something that waits for the commit of a batch. */
struct commit_wait {
    struct list_link link;
    uint64_t batch_id;
    bool is_request; /* else it is a transaction in a Prepare state */
};

/* A request and its result. It belongs to the machine until the host's `respond`. */
struct transaction_request {
    struct view id;      /* not empty, but for LIST */
    int64_t producer_id; /* INIT: -1 for a new instance of the producer */
    enum transaction_operation operation;
    int16_t epoch;
    int16_t version;    /* of transactions, that the client uses: 0 or TRANSACTION_VERSION_2 */
    int32_t timeout_ms; /* INIT; positive */
    int32_t topic_count;
    const struct TRANSACTION_TOPIC *topics;  /* ADD, VERIFY */
    int64_t group_id;                        /* ADD, VERIFY: of the leader that asks; else 0 */
    const struct transaction_filter *filter; /* LIST */
    struct arena *arena;                     /* for the result */
    bool commit;                             /* END */
    uint8_t state;                           /* IMPORT: enum transaction_state */
    bool is_probe;                           /* VERIFY: it permits no first write */

    int16_t next_epoch;
    enum kafka_error error;
    int64_t next_producer_id; /* INIT, END: what the producer uses from now on; -1 on an error */
    bool has_aborted;         /* INIT: a new instance has ended an open transaction */
    bool *is_included;        /* VERIFY: for each partition, in the order of the request */
    int64_t last_marker;      /* its number, when the request was served */
    struct transaction_history history; /* ADD, VERIFY */
    struct describe_transactions_response_transaction_state description;
    struct list_transactions_response_transaction_state *listed;
    int32_t listed_count;

    /* Private to the machine. */
    struct commit_wait wait;
    int32_t waited_ms; /* for a producer id */
};

/* The outcome of a transaction, to be written to each of its partitions. Valid during the call. */
struct transaction_markers {
    struct view id;
    int64_t producer_id;
    int16_t epoch;
    int16_t version;
    bool commit;
    int64_t number;                         /* rises with each transaction that ends */
    const struct partition_set *partitions; /* not empty */
    int64_t max_group_id;                   /* their names need metadata that has this group */
    struct transaction_history history;
};

enum transaction_outcome { OUTCOME_COMMITTED, OUTCOME_ABORTED, OUTCOME_TIMED_OUT };

/* The machine's surroundings. None of these may call the machine. */
struct transaction_host {
    void *owner;
    /* Appends the batch after all earlier ones; the views are valid during the call. */
    void (*append)(void *owner, const struct coordinator_batch *batch);
    size_t (*max_batch_bytes)(void *owner);
    void (*respond)(void *owner, struct transaction_request *request);
    /* Writes the markers, however long it takes, then calls transaction_coordinator_marked. */
    void (*write_markers)(void *owner, const struct transaction_markers *markers);
    /* An unused producer id, or -1 if none is at hand yet. */
    int64_t (*new_producer_id)(void *owner);
    /* Whether the request may add about so many bytes to the state, and whether the node's share is
     * nearly used up. Memory that `is_brief` ends with the transaction. Both may be null. */
    bool (*admits)(void *owner, struct transaction_request *request, size_t bytes, bool is_brief);
    bool (*is_full)(void *owner);
};

/* A machine that is ready for the replay. Both arguments are copied. */
struct transaction_coordinator *transaction_coordinator_new(const struct transaction_config *config,
                                                            const struct transaction_host *host);

/* Responds to every open request with NOT_COORDINATOR, and releases the machine. */
void transaction_coordinator_free(struct transaction_coordinator *coordinator);

/* The `owner` of its host. */
void *transaction_coordinator_owner(const struct transaction_coordinator *self);

/* Applies one record of the log. An unknown key type is skipped. After a value that cannot be read,
 * every request gets COORDINATOR_NOT_AVAILABLE. */
void transaction_coordinator_replay(struct transaction_coordinator *coordinator, struct view key,
                                    struct view value);

/* The replay is complete: starts the timers and finishes the transactions in a Prepare state. */
void transaction_coordinator_loaded(void *self, int64_t now_ms);

/* Serves a request; `respond` runs exactly once, now or later. */
void transaction_coordinator_request(struct transaction_coordinator *coordinator,
                                     struct transaction_request *request, int64_t now_ms);

/* Every marker of the transaction is committed. */
void transaction_coordinator_marked(struct transaction_coordinator *coordinator, struct view id,
                                    int64_t now_ms);

/* Appends the changes since the last flush. The host calls it soon after each other event. */
void transaction_coordinator_flush(void *self);

/* The batch is committed, and so are all before it. */
void transaction_coordinator_committed(void *self, uint64_t batch_id, int64_t now_ms);

/* Runs the timers that are due. */
void transaction_coordinator_tick(void *self, int64_t now_ms);

/* When the next timer is due; INT64_MAX: none runs. */
int64_t transaction_coordinator_next_deadline_ms(const void *self);

/* The wall clock jumped by this much; the deadlines move with it. */
void transaction_coordinator_clock_set(void *self, int64_t by_ms);

struct transaction_counts {
    size_t ids;
    size_t open; /* Ongoing, or in a Prepare state */
};

/* Sizes for metrics. */
struct transaction_counts transaction_coordinator_count(const struct transaction_coordinator *of);

/* Whether no transaction is between its EndTxn and its last marker. */
bool transaction_coordinator_is_settled(const struct transaction_coordinator *coordinator);

/* Orders two int64_t, for sorting the producer ids of a filter. */
int transaction_compare_producer_ids(const void *left, const void *right);

/* Kafka's name of the state. */
struct view transaction_state_name(enum transaction_state state);

#endif
