/* Backpressure on followers. The backlog is the data from leaders that waits for this node's disks:
 * unsynced entries, unwritten batches beyond the log tails' share, and the reads of catch-ups.
 *
 * Beyond its share of the budget, a follower drops appends and falls behind. The check precedes the
 * append, so a batch of any size passes once there is room. The metadata log is exempt. */
#ifndef OTTLA_BROKER_REPLICA_MEMORY_BACKLOG_H
#define OTTLA_BROKER_REPLICA_MEMORY_BACKLOG_H

#include "broker/replica/core/group.h"

/* Passes a received message to Raft, unless it has new records for which there is no room. */
void backlog_receive(struct group *group, const struct raft_message *message);

/* Whether the follower has dropped an append, and would drop it again. */
bool backlog_blocks_appends(struct group *group);

/* Whether a catch-up may send its next read now. If not, it must ask again. */
bool backlog_admits_read(struct group *group);

/* Whether a catch-up of so many offsets may start. A directory that is behind runs one at a time,
 * because its node's other directories need the leaders' slots too. But none waits for one that is
 * much larger. */
bool backlog_begin_catch_up(struct group *group, int64_t lacking);

/* Ends a catch-up that was allowed to start. */
void backlog_end_catch_up(struct group *group);

/* Updates the count of the directory's unwritten batches. */
void backlog_count_unwritten(struct shard_dir *dir);

#endif
