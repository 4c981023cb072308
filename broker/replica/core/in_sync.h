/* Which replicas of a group that is led here are in sync: clients are told so (Metadata), and
 * min.insync.replicas counts them.
 *
 * A replica is in sync when it votes, its node is online, and it keeps up. It ceases to keep up
 * when it or its node is offline, when it has to be brought up from the logs, or when it lacked for
 * replica.lag.time.max.ms something that the leader had; it does again when it answers and has what
 * was committed a tick ago. A new leader goes on from what the one before told; who has not
 * answered it with everything soon after that lags.
 *
 * The leader looks at each tick of its group (a group at rest has none: there everybody has
 * everything, or is known to be gone), and tells the other nodes when something has changed.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_IN_SYNC_H
#define OTTLA_BROKER_REPLICA_CORE_IN_SYNC_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/core/group.h"
#include "broker/replica/status.h"

/* A replica that has not answered a new leader for so long, with everything, lags. */
enum { IN_SYNC_AWAIT_MS = 500 };

/* This node begins to lead the group, in the directory too; the others are yet to be told. */
void in_sync_begin(struct group *group);

/* This node leads it no more. */
void in_sync_end(struct group *group);

/* The list of replicas may have changed. */
void in_sync_replicas_changed(struct group *group);

/* A tick of the group has passed. */
void in_sync_tick(struct group *group, uint64_t now_ms);

/* Removes the follower from the ISR until it has caught up again. `reason` is for the log. */
void in_sync_remove(struct group *group, int32_t node, const char *reason);

/* Removes a follower that has sent PeerConfirm, at least until it responds to Raft again. */
void in_sync_note_absent(struct group *group, int32_t node);

/* A Raft message has been stepped. */
void in_sync_note_response(struct group *group, const struct raft_message *message);

/* What is told of a group that is led here (lag.h); 0 of one that has no other replica. */
uint64_t in_sync_lag(const struct group *group);

/* On the leader: whether so many replicas are in sync, or as many as are assigned when those
 * are fewer (as Kafka counts min.insync.replicas). */
bool in_sync_has(const struct group *group, int32_t least);

/* How many replicas have to have an entry before it is answered, when `least` are to: 0 where the
 * majority that commits it is enough, which is the common case. */
int32_t in_sync_copies(const struct group *group, int32_t least);

struct in_sync_text {
    char text[192];
};

/* The ISR of a topic's partition group that this node leads, for log lines: "1,2,3". */
struct in_sync_text in_sync_text(const struct group *group);

#endif
