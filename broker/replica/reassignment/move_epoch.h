/* The reassignment epoch in a partition group's log, which fences leaders with stale metadata
 * (docs/internals/replication.md, "Reassignment"). A leader commits its metadata's epoch before it
 * changes a member or reports a reassignment as complete. Every later leader has applied that
 * entry, and does neither until its own metadata has the epoch.
 *
 * - A cancellation that changes no member still commits its epoch before it ends.
 * - If a leader completes a reassignment whose cancellation its log lacks, the controller
 *   ignores the report, because the id differs. The cancellation then moves the group back.
 * - The survivor of an unclean election commits its image's epoch.
 * - If the metadata has lost reassignments, as in a quorum recovery, the leader reports its
 *   log's epoch in PeerMoved. The controller raises its own to that, and the group moves to the
 *   replicas in the metadata.
 * - A reassignment that was stored below format level 9 has no epoch. Its leader changes the
 *   voters only after 2 s of contact with an active controller. If its metadata lags all the
 *   same, it can complete a reassignment whose cancellation has ended. The voters are then
 *   unassigned; they keep their data, and move the group back. */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_MOVE_EPOCH_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_MOVE_EPOCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/view.h"
#include "broker/replica/append.h"

struct group;
struct replicas;

/* A shard's uninterrupted contact with one active controller. */
struct controller_contact {
    uint64_t since_ms;
    uint64_t checked_ms;
    int32_t epoch;
};

/* A replica's state; zero when it opens. */
struct move_epoch {
    struct proposal proposal;
    int32_t applied; /* the highest one up to the applied index; 0: none */
    bool is_proposing;
};

/* Whether the log and this node's metadata have the same epoch. */
bool move_epoch_is_current(const struct group *group);

/* Whether a leader may make the target the voters. A reassignment that was stored below
 * format level 9 has no epoch. Nothing then shows that the leader's metadata is stale, so it must
 * have reached an active controller for long enough to catch up. */
bool move_epoch_allows_target(const struct group *group);

/* Keeps the shard's controller_contact. Call it at each tick. */
void move_epoch_tick(struct replicas *replicas, uint64_t now_ms);

/* On a leader: proposes the metadata's epoch if it is the higher one. Call it again while the two
 * differ. */
void move_epoch_propose(struct group *group);

/* Applies the body of a committed PAYLOAD_MOVE_EPOCH. */
MUST_USE enum status move_epoch_apply(struct group *group, struct view body);

/* Takes the epoch of a checkpoint or a catch-up. */
void move_epoch_raise(struct group *group, int32_t epoch);

#endif
