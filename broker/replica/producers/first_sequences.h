/* The sequences at which producers may start, because all their earlier batches for a partition got
 * a final error from this node. aiokafka goes on with the next sequence then, and Kafka takes it.
 *
 * Batches are rejected on the shard of their connection, so the table belongs to the node, and any
 * thread may use it. A new entry replaces the one with the same hash slot. */
#ifndef OTTLA_BROKER_REPLICA_PRODUCERS_FIRST_SEQUENCES_H
#define OTTLA_BROKER_REPLICA_PRODUCERS_FIRST_SEQUENCES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

struct batch_header;

enum { FIRST_SEQUENCES_MAX = 1024 };

/* Start it zeroed. */
struct first_sequences {
    _Atomic uint64_t keys[FIRST_SEQUENCES_MAX];
};

/* Whether the batch follows such a one. */
bool first_sequences_has(const struct first_sequences *table, struct uuid topic_id,
                         int32_t partition, const struct batch_header *header);

#endif
