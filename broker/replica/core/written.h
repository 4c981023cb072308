/* The partitions of a shard that were written lately, for replicas_take_written. Idle ones cost
 * nothing. */
#ifndef OTTLA_BROKER_REPLICA_CORE_WRITTEN_H
#define OTTLA_BROKER_REPLICA_CORE_WRITTEN_H

#include <stddef.h>

struct partition;

/* Counts a batch that was appended to the log. */
void written_add(struct partition *partition, size_t bytes);

#endif
