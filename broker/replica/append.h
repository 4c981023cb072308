/* Writes to a partition, on its leader, and the proof that this node still leads.
 *
 * The leader checks the producer, writes offsets and the leader epoch into the caller's block, and
 * proposes it to Raft. The callback runs when the batch is committed and in the log, or has failed.
 * See replicas.h for threads and buffers. */
#ifndef OTTLA_BROKER_REPLICA_APPEND_H
#define OTTLA_BROKER_REPLICA_APPEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/block.h"
#include "base/list.h"
#include "base/status.h"
#include "base/uuid.h"
#include "broker/replica/replicas.h"
#include "protocol/transaction_history.h"

struct batch_header;
struct journal;
struct partition_group;

/* ---- Outcomes ------------------------------------------------------------------------------- */

/* An outcome has no Kafka error code, because the right one depends on the API. */
enum append_state {
    APPEND_COMMITTED,   /* or durable on the leader, if the proposal asks only for that */
    APPEND_NOT_WRITTEN, /* it was not proposed */
    APPEND_UNKNOWN,     /* it was proposed, and may be in the log now or later */
};

enum append_cause {
    CAUSE_NONE, /* if and only if it is committed */

    /* Not written, or unknown. */
    CAUSE_NOT_LEADER,
    CAUSE_CLOSED,    /* the replica is deleted or shuts down */
    CAUSE_STORAGE,   /* a failed or full disk */
    CAUSE_SMALL_ISR, /* below min.insync.replicas */
    CAUSE_TIMEOUT,

    /* Not written. */
    CAUSE_BUSY,         /* a leadership transfer, a full Raft log, or a pending prerequisite */
    CAUSE_FENCED,       /* an old producer epoch */
    CAUSE_SEQUENCE,     /* out of order */
    CAUSE_TRANSACTION,  /* the batch contradicts its producer's transaction state */
    CAUSE_OFFSET_RANGE, /* of an imported batch or a log start offset */
    CAUSE_INVALID,      /* Raft rejects the entry itself */
};

struct append_outcome {
    enum append_state state;
    enum append_cause cause;
};

/* The error for an append that may be repeated, so that an unknown outcome needs none of its own.
 * A cause in a producer's state gives UNKNOWN_SERVER_ERROR, unless the caller maps it first. */
int16_t append_error(enum append_cause cause);

/* The wait for a proposed Raft entry. The caller sets the fields from `deadline_ms` on. */
struct proposal {
    struct list_link link;
    uint64_t index;
    uint64_t term;
    uint64_t added_ns;    /* monotonic: when the wait began */
    uint64_t synced_ns;   /* when the leader had synced the entry; 0: not yet */
    uint64_t deadline_ms; /* monotonic; 0: none. A sole voter ignores it */
    bool when_durable;    /* the leader's own sync is enough */
    int32_t copies;       /* synced copies that it needs beyond a majority; 0: none */
    /* STATUS_OK: committed and applied, or durable. STATUS_CLOSED: the leadership ended first, and
     * STATUS_TIMEOUT: the deadline passed; the entry may still commit. STATUS_BUSY: it is applied,
     * but the ISR is too small for its copies. Any other status: the storage has failed. */
    void (*done)(struct proposal *proposal, enum status status);
};

/* The outcome of a proposal that has ended with this status. */
struct append_outcome proposal_outcome(enum status status);

/* ---- ReadIndex ------------------------------------------------------------------------------ */

/* A paused or partitioned leader does not know that it is deposed, and would respond from stale
 * state. Such a response first waits for a round of heartbeats that a majority answers. Concurrent
 * callers share a round, and a sole voter needs none. The caller zeroes it and sets `done`. */
struct confirm {
    /* `leads`: this node led at the call, and has applied all that was committed by then. It may
     * run inside the call. */
    void (*done)(struct confirm *confirm, bool leads);
    /* For a recovering replica, the asker: the other voters must confirm, and nothing need be
     * applied. */
    bool has_asker;
    int32_t asker;

    /* Private. */
    struct list_link link;
    uint64_t round;
    uint64_t index;
    bool is_answered;
};

/* Starts the wait. */
void group_confirm(struct group *group, struct confirm *confirm);
void partition_confirm(const struct partition *partition, struct confirm *confirm);

/* ---- Batches -------------------------------------------------------------------------------- */

/* A Raft entry is one byte of kind, three of the partition's number, and then a record batch. */
enum { GROUP_PAYLOAD_PREFIX = 4 };

enum payload_kind {
    PAYLOAD_BATCH = 0,
    PAYLOAD_LOG_START = 1,
    PAYLOAD_MULTI = 2,
    PAYLOAD_GAP_BATCH = 3,  /* an imported batch that starts beyond the log end offset */
    PAYLOAD_TIER = 4,       /* a batch of the tier log */
    PAYLOAD_RESTORE = 5,    /* batches of a backup */
    PAYLOAD_LOST_TAIL = 6,  /* recovery/lost_tail.h */
    PAYLOAD_MOVE_EPOCH = 7, /* the partition group's latest reassignment epoch */
};

/* One batch. The caller zeroes it, sets the first part, and may set the proposal's deadline_ms and
 * when_durable. */
struct append {
    struct proposal proposal;
    /* GROUP_PAYLOAD_PREFIX bytes of room, then the batch. The replica writes into the block, and
     * takes a reference of its own. */
    struct slice payload;
    bool is_client;        /* producer rules and backpressure apply; not for the broker's records */
    bool is_imported;      /* except the rules on sequences and transactions (import.h) */
    bool passes_pause;     /* protocol/restore_pause.h */
    bool starts_at_zero;   /* an unknown producer's first sequence must be 0 (KIP-890) */
    int32_t least_in_sync; /* min.insync.replicas; 0: a majority is enough */
    int64_t expected_end;  /* of the log, before an imported batch, which keeps its offsets */
    struct view delayed;   /* a batch of delayed records for the intake log, or empty */
    bool is_all_delayed;   /* that is the payload's batch, and the partition's log gets none */
    const struct client_origin *origin; /* answers for a new producer's memory; may be null */
    void (*done)(struct append *append);

    /* The result, in `done`. */
    struct partition *partition;
    struct append_outcome outcome;
    int64_t base_offset;    /* -1 also if all records are delayed */
    int64_t append_time_ms; /* -1 unless the topic uses LogAppendTime */
    bool is_over_memory;    /* CAUSE_BUSY is for the memory of a new producer */

    /* Private. */
    struct confirm confirm;
    bool is_confirmed;
    bool is_admitted;
};

/* Appends a batch whose header and CRC are valid. After an error `done` runs inside the call. */
void partition_append(struct partition *partition, struct append *append);

/* Ends an append as not written; its `partition` must be set. Until its producer retries it, that
 * producer's later batches are rejected for the same cause. */
void partition_refuse(struct append *append, enum append_cause cause);

/* A batch got a final error. If its producer could have started with it, it may now start with the
 * next one. Any shard. */
void replicas_note_rejected(const struct broker *broker, struct uuid topic_id, int32_t partition,
                            const struct batch_header *header);

/* Whether the replica rejects producers for a restore (protocol/restore_pause.h). */
bool partition_is_paused(const struct partition *partition);

/* On the leader: the offset that the next batch will get. */
int64_t partition_next_offset(const struct partition *partition);

/* Proposes that the log starts at `offset` (DeleteRecords); -1 means its end. Returns why nothing
 * was written, or CAUSE_NONE if the proposal's callback will run. */
enum append_cause partition_delete_records(struct partition *partition, int64_t offset,
                                           struct proposal *proposal);

/* ---- The largest batch ---------------------------------------------------------------------- */

/* Whatever max.message.bytes says, a batch must fit a frame between nodes, and the journal of every
 * broker that may hold a replica. */
enum { BATCH_LIMIT_MAX_BYTES = 1024 * 1024 * 1024 };

/* For the error message of MESSAGE_TOO_LARGE. */
#define BATCH_LIMIT_REASON \
    "The batch does not fit the journal: raise journal.size.bytes on all brokers"

/* The limit of this journal for batches that are replicated. Any thread. */
size_t batch_limit_replicated_bytes(const struct journal *journal);

/* The limit for a partition group of a topic, on any shard. */
size_t batch_limit_bytes(const struct shard *shard, const struct partition_group *group);

/* The limit for an open partition group, also that of the metadata log. */
size_t batch_limit_of_group_bytes(const struct group *group);

/* ---- Transactions --------------------------------------------------------------------------- */

/* Orders the markers of a transactional id. */
struct marker_position {
    int32_t coordinator_epoch;
    int64_t number; /* 0: not known */
};

/* A transactional batch may be appended only while the coordinator has the partition in the
 * producer's transaction, because only then a marker will follow (KIP-890). The first write of each
 * transaction waits at the partition's *gate* for that verification, and later ones queue behind
 * it. A marker closes the gate again. */
struct transaction_write {
    int64_t producer_id;
    int16_t epoch;
    /* Asks the coordinator, and later, never from inside, calls transaction_gate_verified. */
    void (*verify)(struct transaction_write *write);
    /* Runs once. With KAFKA_NONE the write is to be appended now; otherwise the error is that of
     * the verification, or NOT_LEADER_OR_FOLLOWER. */
    void (*done)(struct transaction_write *write, int16_t error);
    /* Set with a successful verification: markers up to this one ended earlier transactions. */
    struct marker_position last_marker;
    struct transaction_history history;

    struct partition *partition; /* set by the gate; null once leadership is lost */
    struct list_link link;
    bool is_probe; /* the producer's open transaction may have lost its marker */
    bool is_stale; /* a marker came during the verification, which has to be repeated */
};

/* Lets the write pass, at once if its transaction is known to be open here. The caller is the
 * partition's leader. */
void transaction_gate_enter(struct partition *partition, struct transaction_write *write);

/* The result of a write's `verify`, as a Kafka error code. */
void transaction_gate_verified(struct transaction_write *write, int16_t error);

/* A transaction marker. */
struct transaction_marker {
    int64_t producer_id;
    int16_t epoch;
    int32_t coordinator_epoch;
    int64_t number; /* within the coordinator epoch; 0 from a tool */
    bool commit;
    bool raises_epoch; /* transaction version 2: its epoch is above that of its transaction */
    struct transaction_history history;
};

/* The caller zeroes it and sets the first three fields. */
struct marker_append {
    struct transaction_marker marker;
    int32_t leader_epoch; /* that the coordinator has sent it to; -1: any */
    /* Runs inside the call or after the commit, with a Kafka error code. */
    void (*done)(struct marker_append *append, int16_t error);
    struct append append;
};

/* Appends a marker through Raft, like any batch. Its producer id and epoch are not negative. */
void partition_append_marker(struct partition *partition, struct marker_append *append);

/* On the leader: whether the producer has a transaction that needs a marker here. */
bool partition_has_open_transaction(const struct partition *partition, int64_t producer_id);

#endif
