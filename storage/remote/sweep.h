/* The sweep of a partition's folder, which is the only code that removes remote segments. It keeps
 * those that the tiers or a backup refer to, and those of later leaders, so a deposed leader may
 * finish its sweep.
 *
 * An unused segment first gets a marker, an object with the time in its name. A later sweep removes
 * the segment if it is still unused after the grace period. */
#ifndef OTTLA_STORAGE_REMOTE_SWEEP_H
#define OTTLA_STORAGE_REMOTE_SWEEP_H

#include "storage/remote/object_store.h"

struct sweep {
    struct object_name folder;
    struct buffer live; /* the uint64_t ids in the segment list; the caller frees it */
    int32_t epoch;      /* no upload of this or an earlier leader epoch can still be committed */
    int64_t below;      /* only segments with a lower base offset are looked at */
    size_t max_writes;  /* removals and markers; it finishes the last segment */
    int64_t now_ms;
    int64_t grace_ms;

    size_t writes;
    size_t removals; /* of objects other than markers */
    int64_t wait_ms; /* until the next grace period ends; 0 without any */
};

/* The rest of the grace period that a marker starts: 0 if it has ended, and -1 unless the name is
 * the prefix and a time. */
int64_t sweep_grace_left_ms(const char *name, const char *prefix, int64_t now_ms, int64_t grace_ms);

/* Removes nothing unless it knows the segments of every manifest. */
MUST_USE enum status sweep_run(struct object_store *store, struct sweep *sweep,
                               struct store_error *error);

#endif
