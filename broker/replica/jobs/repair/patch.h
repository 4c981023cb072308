/* One pass over the corrupt ranges of a partition group's logs: asks each other member in turn for
 * the batches of a range, and overwrites it with the first copy that fits. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_REPAIR_PATCH_H
#define OTTLA_BROKER_REPLICA_JOBS_REPAIR_PATCH_H

#include "broker/replica/core/group.h"

struct patch;

struct patch_result {
    bool has_repaired;
    bool has_misfit; /* another replica's copy of a range has another size, or is deleted */
};

/* Starts a pass. `done` runs once, perhaps inside this call, and the patch is then freed. It is
 * stored in `*handle` until then. */
void patch_start(struct group *group, struct patch **handle,
                 void (*done)(void *context, struct patch_result result), void *context);

/* Ends a pass; `done` does not run. */
void patch_cancel(struct patch *patch);

#endif
