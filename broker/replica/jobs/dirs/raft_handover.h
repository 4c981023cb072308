/* Carries the Raft state of a moving replica to the journal of its new directory: the term, the
 * vote, and the entries that its checkpoint does not cover. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_DIRS_RAFT_HANDOVER_H
#define OTTLA_BROKER_REPLICA_JOBS_DIRS_RAFT_HANDOVER_H

#include <stdbool.h>

#include "broker/replica/core/group.h"
#include "broker/replica/recovery/boot.h"

/* boot_capture for a paused and checkpointed replica. Null if its entries are too large to be
 * written at once. */
struct journal_boot *raft_handover_capture(const struct group *group);

/* Writes captured state to the directory's journal. `state` must stay until `done`, which runs on
 * the shard. */
void raft_handover_write(struct shard *shard, struct shard_dir *dir,
                         const struct journal_boot *state,
                         void (*done)(void *context, enum status status), void *context);

#endif
