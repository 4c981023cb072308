/* The partition of a keyed record, as Kafka's Java producer chooses it. */
#ifndef OTTLA_PROTOCOL_PARTITIONER_H
#define OTTLA_PROTOCOL_PARTITIONER_H

#include "base/view.h"

/* The key's 32-bit MurmurHash2 with Kafka's seed, without its top bit, modulo the count. */
int32_t partition_of_key(struct view key, int32_t partition_count);

#endif
