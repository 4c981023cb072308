/* Import: appends batches of another log to a partition, at the offsets that they have there.
 *
 * An import names the log end offset that it expects, so repeating one after any failure leaves
 * neither a gap nor a duplicate. Batches keep all bytes except their leader epoch. Sequences and
 * transactions are not checked, but the producer state follows them. Backpressure and the rules for
 * a full disk apply as to a producer.
 *
 * The caller keeps other writers away from the partition.
 *
 * A batch that follows a gap goes through the journal, and those after it may be placed. A batch
 * without records extends a log to a log start offset that lies beyond its end. */
#ifndef OTTLA_BROKER_REPLICA_IMPORT_H
#define OTTLA_BROKER_REPLICA_IMPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "broker/net/shard.h"
#include "broker/replica/append.h"
#include "protocol/mirror.h"

enum { IMPORT_ANY_END = -1 };

/* Start it zeroed. An import that changes nothing only reads the log's offsets. */
struct import {
    uint64_t group_id;
    int32_t partition;
    int64_t expected_end; /* or IMPORT_ANY_END */
    /* The log start offset, set after the batches. A log that ends below it is extended to it. */
    int64_t log_start;
    /* First aborts the open transactions, as far as their markers fit below the batches and below
     * a log start offset that lies ahead. */
    bool aborts_transactions;
    /* Runs on the shard once the import is committed or has failed; a prefix may be in the log. */
    void (*done)(struct import *import);
    /* A leader in a lower epoch starts an election above this one, and the import fails. */
    int32_t min_epoch;

    /* The result. OFFSET_OUT_OF_RANGE: the log ends elsewhere. OFFSET_NOT_AVAILABLE: earlier
     * appends are pending. MESSAGE_TOO_LARGE: the journal cannot hold a batch. Else as Produce. */
    int16_t error;
    int64_t start_offset;
    int64_t end_offset;

    struct buffer payloads; /* private: a struct block * for each batch */
};

/* Adds copies of whole batches with valid checksums and ascending offsets, on any thread. */
void import_add(struct import *import, struct view batches);

/* Runs the import on the shard of its partition group. `done` may run before this returns. */
void import_start(struct shard *shard, struct import *import);

/* Releases the batches, after `done` or without a start. */
void import_free(struct import *import);

/* Stages a source's delayed records in the intake log of a mirrored partition, whose schedule does
 * not run. They are the records that the source will deliver up to its `final offset`, in order.
 *
 * STAGING_DISCARD drops what is staged, STAGING_APPEND adds records, and STAGING_COMPLETE records
 * the final offset. STAGING_RELEASE drops an incomplete set, and of a complete one those whose
 * delivery the mirror has copied since. It is idempotent. */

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
