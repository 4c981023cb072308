/* Holds on a partition's leadership. A planned leadership transfer waits until they are released.
 * It runs the partition's watches first, and a holder then releases within TRANSFER_MAX_HOLD_MS.
 * An election or a failure waits for nobody. See replicas.h for threads. */
#ifndef OTTLA_BROKER_REPLICA_TRANSFER_HOLD_H
#define OTTLA_BROKER_REPLICA_TRANSFER_HOLD_H

#include <stdint.h>

struct partition;

enum { TRANSFER_MAX_HOLD_MS = 4000 };

/* On the leader. A hold ends with its leader epoch. */
void transfer_hold(struct partition *partition);

/* Releases a hold of that epoch. `partition` may be null. */
void transfer_release(struct partition *partition, int32_t epoch);

/* The monotonic time since which a planned transfer is waiting or in progress; 0: there is none. */
uint64_t transfer_planned_ms(const struct partition *partition);

#endif
