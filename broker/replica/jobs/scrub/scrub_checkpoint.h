/* The file scrub.checkpoint, which carries the scrubber's schedule and position across restarts.
 * Without it the node only scrubs earlier. Both functions block. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUB_CHECKPOINT_H
#define OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUB_CHECKPOINT_H

#include <stdint.h>

#include "base/status.h"

/* The latest pass. Times are on the wall clock, and 0 is never. */
struct scrub_checkpoint {
    int64_t started_ms;
    int64_t completed_ms;  /* of the latest complete pass */
    int64_t is_incomplete; /* 0 or 1 */
    int64_t next_group;    /* the partition groups below this id are done */
    int64_t read_bytes;
    int64_t corrupt_ranges;
    int64_t errors;
};

/* All zero if the file is missing or invalid. */
struct scrub_checkpoint scrub_checkpoint_read(const char *directory);

/* Replaces the file durably. */
MUST_USE enum status scrub_checkpoint_write(const char *directory,
                                            const struct scrub_checkpoint *checkpoint);

#endif
