/* Repairs the corrupt replicas of a shard from other replicas.
 *
 * Whoever reads a log finds its corrupt ranges (storage/verify/log_repair.h), and this module
 * notices them at its next tick. The replica gives up leadership and overwrites each range with a
 * good copy (patch.h). If no copy fits, or corruption has kept the replica from opening, it starts
 * again as a recovering replica, but only after others have shown that they have its data
 * (source_check.h). Until then it keeps everything and retries. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_REPAIR_REPAIR_H
#define OTTLA_BROKER_REPLICA_JOBS_REPAIR_REPAIR_H

#include "broker/replica/core/group.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/machine.h"

struct replicas;

/* Notices new corruption and continues the repairs. */
void repair_tick(struct replicas *replicas, uint64_t now_ms);

/* Frees the shard's state, after its groups are closed. */
void repair_free(struct replicas *replicas);

/* The shard's partition groups that are corrupt now. */
size_t repair_count(const struct replicas *replicas);

/* Drops the repairs that have nothing left to do. Call it before repair_tick. */
void repair_end_finished(struct replicas *replicas);

#endif
