/* The past producers of a log: the ids that may have written to it. A producer without state must
 * start at sequence 0 unless it is one of them.
 *
 * The set is part of the Raft state machine. Applied batches extend it, and checkpoints and
 * PeerInstall carry it, so it outlives the batches and the producer state. */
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
