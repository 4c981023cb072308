/* What is left of groups that were deleted or moved away goes: journal, checkpoint, logs. */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_GROUP_REMOVAL_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_GROUP_REMOVAL_H

#include "broker/replica/core/group.h"

/* Begins it, and ends the partitions; the group is being closed. No replica of a topic with that
 * name opens in the directory until the files are gone. */
void group_removal_begin(struct group *group);

/* The steps of it, for groups that need not be open: the journal forgets them, written with the
 * carrier's records, and their checkpoints go. Then `ended` runs, on the carrier's shard, and lets
 * the logs go, or leaves them if the status is not STATUS_OK. The ids are copied. */
void group_removal_steps(struct group *carrier, struct shard_dir *dir, const uint64_t *ids,
                         size_t count, void (*ended)(void *context, enum status status),
                         void *context);

#endif
