/* The past producers of a log: the ids that may have written to it. A producer without state must
 * start at sequence 0 unless it is one of them.
 *
 * The set is part of the Raft state machine. Applied batches extend it, and checkpoints and
 * PeerInstall carry it, so it outlives the batches and the producer state.
 *
 * These may also start at any sequence, as in Kafka:
 * - an expired producer with a new epoch;
 * - an id that the cluster has not allocated. With several brokers it first waits for
 *   REFUSED_MS, because the leader's metadata may lag;
 * - ids that InitProducerId does not issue, and sequences from 2^30 - 1 on, which count as
 *   before 0;
 * - a transactional producer, because Flink 1.14 keeps its sequences under each new id. It waits
 *   in the first REFUSED_MS of the leader of a replicated or moved partition, since its first batch
 *   may still come back from the former one.
 *
 * See also first_sequences.h. A producer of another cluster counts as new although it has
 * written, if no mirror has copied a batch of it and its id is below this cluster's next one. */
#ifndef OTTLA_BROKER_REPLICA_PRODUCERS_PAST_PRODUCERS_H
#define OTTLA_BROKER_REPLICA_PRODUCERS_PAST_PRODUCERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

struct checkpoint_partition;
struct partition;

/* Sets them for a log that has just opened. `saved` is its entry in the checkpoint, or null; then
 * `is_replayed` says whether the journal or a catch-up will supply its whole history. */
void past_producers_open(struct partition *partition, const struct checkpoint_partition *saved,
                         bool is_replayed);

/* Adds the producer of a committed batch. */
void past_producers_add(struct partition *partition, int64_t producer_id);

/* Adds an encoded set. Without a valid one the history is unknown, and every id that the cluster
 * has allocated so far is added. */
void past_producers_merge(struct partition *partition, struct view encoded);

/* Whether the id is from another cluster, such as this one before its data was wiped. An id that
 * another broker has just issued also looks so, until this node's metadata has caught up. */
bool past_producers_is_foreign(const struct partition *partition, int64_t producer_id);

/* Whether the producer may have written to the partition or to its delay store. */
bool past_producers_has(const struct partition *partition, int64_t producer_id);

#endif
