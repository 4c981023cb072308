/* Partition groups on nodes whose disks are full (storage/space/disk_space.h).
 *
 * Every Raft message says whether its sender's disk is full. While the voters with space are a
 * majority, one of them leads and the others get no records. Otherwise producers are rejected and
 * all replicas get the remaining entries, so that elections and DeleteRecords still commit.
 * Internal topics and the metadata log are always replicated.
 *
 * A full follower still gets the appends that lead up to a DeleteRecords entry. It rejects a
 * catch-up, but takes its log start offsets. On a node with several directories, one flag means
 * that all are full, and a second one that the replica's own is. */
#ifndef OTTLA_BROKER_REPLICA_SPACE_FULL_DISK_H
#define OTTLA_BROKER_REPLICA_SPACE_FULL_DISK_H

#include <stdbool.h>
#include <stdint.h>

struct group;
struct install_order;
struct raft_message;

/* Notes whether the sender's replica is in a full directory. */
void full_disk_note(struct group *group, const struct raft_message *message);

/* Whether the disk of this node's replica is full, or another node has said so of its own. */
bool full_disk_on(const struct group *group, int32_t node);

/* Whether the leader must reject a producer's batch that needs `min_in_sync` replicas. If only its
 * own disk is the cause, it transfers the leadership. */
bool full_disk_rejects_produce(struct group *group, int32_t min_in_sync);

/* Whether the leader must drop this message instead of sending it. */
bool full_disk_drops(const struct group *group, const struct raft_message *message);

/* Whether this replica must not copy batches now. It then takes only the leader's log start
 * offsets, so that DeleteRecords frees its space too. */
bool full_disk_stops_catch_up(struct group *group, const struct install_order *order);

#endif
