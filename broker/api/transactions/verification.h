/* Takes a transactional write through its partition's gate (broker/replica/transactions/gate.h),
 * asking the transaction coordinator with AddPartitionsToTxn when the gate wants that. */
#ifndef OTTLA_BROKER_API_TRANSACTIONS_VERIFICATION_H
#define OTTLA_BROKER_API_TRANSACTIONS_VERIFICATION_H

#include <stdbool.h>

#include "broker/replica/append.h"
#include "broker/request/node_call.h"

struct partition;

/* The caller sets the write's producer and `done`, and the next three fields. Besides the gate's
 * errors and the coordinator's final ones, `done` may get COORDINATOR_NOT_AVAILABLE, which stands
 * for every reason to try again. */
struct verification {
    struct transaction_write write;
    struct view transactional_id;
    bool adds;            /* transaction version 2: the write itself adds the partition */
    bool knows_abortable; /* the client understands TRANSACTION_ABORTABLE */

    struct shard *shard;
    struct node_call call;
};

/* Starts on the partition's shard, where this node is its leader. */
void verification_start(struct verification *verification, struct partition *partition);

#endif
