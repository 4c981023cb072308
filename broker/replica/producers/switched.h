/* Partitions whose clients may have come from a mirror's source without a restart
 * (docs/internals/remote.md, "The switch"). */
#ifndef OTTLA_BROKER_REPLICA_PRODUCERS_SWITCHED_H
#define OTTLA_BROKER_REPLICA_PRODUCERS_SWITCHED_H

#include "storage/producer_state.h"

struct partition;

/* The lowest leader epoch after the switch; 0 for any other partition. */
int32_t switched_first_epoch(const struct partition *partition);

/* delay_append_check, which after a switch also knows the producer's copied batches. */
struct producer_answer switched_check_producer(struct partition *partition,
                                               const struct producer_batch *batch);

#endif
