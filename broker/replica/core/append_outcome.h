/* The outcome of an append or a DeleteRecords entry. It has no Kafka error code, because the right
 * one depends on the API: each caller chooses its own, in a switch without a default. */
#ifndef OTTLA_BROKER_REPLICA_CORE_APPEND_OUTCOME_H
#define OTTLA_BROKER_REPLICA_CORE_APPEND_OUTCOME_H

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

#endif
