/* The sweep of a partition's folder, which is the only code that removes remote segments. It keeps
 * those that the tiers or a backup refer to, and those of later leaders, so a deposed leader may
 * finish its sweep.
 *
 * An unused segment first gets a marker, an object with the time in its name. A later sweep removes
 * the segment if it is still unused after the grace period.
 *
 * A sweep goes through the folder in steps, in the order of the names, and lists each one once. */
#ifndef OTTLA_STORAGE_REMOTE_SWEEP_H
#define OTTLA_STORAGE_REMOTE_SWEEP_H

#include "storage/remote/object_store.h"

/* Zero it, and set the upper part before each step. */
struct sweep {
    struct object_name folder;
    struct buffer live; /* the uint64_t ids in the segment list */
    int32_t epoch;      /* no upload of this or an earlier leader epoch can still be committed */
    int64_t below;      /* only segments with a lower base offset are looked at */
    size_t max_writes;  /* removals and markers of a step; it finishes the last segment */
    int64_t now_ms;
    int64_t grace_ms;

    size_t removals;  /* by the last step, of objects other than markers */
    int64_t due_ms;   /* when the first grace period ends; 0 without any */
    bool is_complete; /* no step is left */

    size_t writes;
    struct buffer page;      /* names that are listed and not yet handled, in order */
    struct object_name last; /* of the page; empty if that is the folder's last one */
    struct buffer bookmark;  /* of the listing */
};

/* The rest of the grace period that a marker starts: 0 if it has ended, and -1 unless the name is
 * the prefix and a time. */
int64_t sweep_grace_left_ms(const char *name, const char *prefix, int64_t now_ms, int64_t grace_ms);

/* One step. It removes nothing unless it knows the segments of every manifest. After a failure the
 * sweep can only be freed. */
MUST_USE enum status sweep_run(struct object_store *store, struct sweep *sweep,
                               struct store_error *error);

/* Releases its buffers. */
void sweep_free(struct sweep *sweep);

#endif
