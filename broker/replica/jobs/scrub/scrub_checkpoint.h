/* The file scrub.checkpoint, which carries the scrubber's schedule and position across restarts.
 * Without it the node only scrubs earlier. Both functions block. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUB_CHECKPOINT_H
#define OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUB_CHECKPOINT_H

#include <stdint.h>

#include "base/status.h"
#include "broker/replica/admin.h"

/* All zero if the file is missing or invalid. */
struct scrub_checkpoint scrub_checkpoint_read(const char *directory);

/* Replaces the file durably. */
MUST_USE enum status scrub_checkpoint_write(const char *directory,
                                            const struct scrub_checkpoint *checkpoint);

#endif
