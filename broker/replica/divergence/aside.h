/* Keeps the data of diverged replicas, in DATA_DIR/diverged/GROUP.N/. A copy has the partition
 * directories, and PARTITION.uncommitted with the batches that were only in the Raft log. Only an
 * operator deletes a copy, so their number is limited for each partition group. */
#ifndef OTTLA_BROKER_REPLICA_DIVERGENCE_ASIDE_H
#define OTTLA_BROKER_REPLICA_DIVERGENCE_ASIDE_H

#include "broker/replica/core/group.h"

enum { ASIDE_MAX_COPIES = 3 };

/* Flushes the logs, moves them aside, and reopens the replica empty (recovery/group_reopen.h).
 * The replica must take no more part in Raft. `failed` runs if there is no place for the copy, and
 * the partition group is still open. Nothing is closed inside this call. */
void aside_start(struct group *group, void (*failed)(struct group *group, enum status status));

/* Whether a Raft entry is a record batch of a partition. */
bool aside_is_batch(uint8_t entry_kind, struct slice payload);

/* Sorts such payloads, each a struct slice, and appends them durably to the folder's files
 * PARTITION.uncommitted. Blocks. */
MUST_USE enum status aside_write_batches(const char *folder, struct buffer *slices);

/* Keeps the data directories' counts of copies up to date. Call it at each tick of each shard. */
void aside_tick(struct shard *shard, uint64_t now_ms);

#endif
