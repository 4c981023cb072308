/* The sweep of a partition's folder, which is the only code that removes remote segments. It keeps
 * those that the tiers or a backup refer to, and those of later leaders, so a deposed leader may
 * finish its sweep. */
#ifndef OTTLA_STORAGE_REMOTE_SWEEP_H
#define OTTLA_STORAGE_REMOTE_SWEEP_H

#include "storage/remote/object_store.h"

struct sweep {
    struct object_name folder;
    struct buffer live;  /* the uint64_t ids in the segment list; the caller frees it */
    int32_t epoch;       /* no upload of this or an earlier leader epoch can still be committed */
    int64_t below;       /* only segments with a lower base offset are looked at */
    size_t max_removals; /* of objects */
    size_t removals;     /* the result */
};

/* Removes nothing unless it can read every manifest. */
MUST_USE enum status sweep_run(struct object_store *store, struct sweep *sweep,
                               struct store_error *error);

#endif
