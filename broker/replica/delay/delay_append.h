/* Appends to a partition that has a delay store. A producer's batches go to the partition's log,
 * to the intake log or to both, so its state is the combination of the two logs' states. */
#ifndef OTTLA_BROKER_REPLICA_DELAY_DELAY_APPEND_H
#define OTTLA_BROKER_REPLICA_DELAY_DELAY_APPEND_H

#include "broker/replica/core/partition.h"
#include "protocol/records.h"

/* producer_state_check for any partition. A duplicate that has only delayed records has the base
 * offset -1. */
struct producer_answer delay_append_check(struct partition *partition,
                                          const struct producer_batch *batch);

/* Whether the append needs the intake log: it has delayed records, or ends a transaction that may
 * have some. The partition must have a store. */
bool delay_append_is_needed(const struct append *append, const struct batch_header *header);

/* Proposes such an append and sets its base offset. `batch` is null unless the producer's sequence
 * is tracked. */
MUST_USE enum raft_result delay_append_propose(struct append *append,
                                               const struct batch_header *header,
                                               const struct producer_batch *batch);

#endif
