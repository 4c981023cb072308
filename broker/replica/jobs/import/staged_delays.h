/* Stages a source's delayed records in the intake log of a mirrored partition, whose schedule does
 * not run. They are the records that the source will deliver up to its `final offset`, in order.
 *
 * STAGING_DISCARD drops what is staged, STAGING_APPEND adds records, and STAGING_COMPLETE records
 * the final offset. STAGING_RELEASE drops an incomplete set, and of a complete one those whose
 * delivery the mirror has copied since. It is idempotent. Staging needs FORMAT_LEVEL_CUTOVER. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_IMPORT_STAGED_DELAYS_H
#define OTTLA_BROKER_REPLICA_JOBS_IMPORT_STAGED_DELAYS_H

#include "broker/replica/core/group.h"
#include "protocol/mirror.h"

/* Start it zeroed. */
struct staged_delays {
    enum staging_step step;
    struct buffer batches; /* valid intake batches, for STAGING_APPEND; the caller frees them */
    /* The end of the intake log: expected by APPEND and COMPLETE, and a result of every step. */
    int64_t position;
    /* For COMPLETE. As a result of INSPECT: that of a complete set, or 0. */
    int64_t final_offset;
    int64_t first_offset; /* a result of INSPECT: the source's offset of the first record */
    int16_t error;
    struct shard_task done; /* runs on the shard, after the commit or a failure */

    struct shard *shard; /* private */
    struct proposal proposal;
};

/* Runs the step on the shard of the partition group. */
void staged_delays_run(struct shard *shard, uint64_t group_id, int32_t number,
                       struct staged_delays *staged);

#endif
