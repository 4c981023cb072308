/* The producer state that a replica takes from its leader after a catch-up. Without it, the retry
 * of a batch that is only in the remote tier would be appended a second time. */
#ifndef OTTLA_STORAGE_REMOTE_ADOPTED_PRODUCERS_H
#define OTTLA_STORAGE_REMOTE_ADOPTED_PRODUCERS_H

#include "storage/partition_log.h"

/* Snapshot files to be written. All zero is empty. */
struct adopted_producers {
    struct adopted_snapshot *first;
};

/* Replaces the producer state of a flushed log with a snapshot as of its end, which must outlive
 * `adopted`. False, with no change, if the snapshot is corrupt. */
bool adopted_producers_add(struct adopted_producers *adopted, struct partition_log *log,
                           struct view snapshot);

/* Writes and syncs the files, on the log writer's thread. */
MUST_USE enum status adopted_producers_write(const struct adopted_producers *adopted);

/* Leaves it empty. */
void adopted_producers_free(struct adopted_producers *adopted);

#endif
