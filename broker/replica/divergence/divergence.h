/* Detects a replica whose committed data its leader lacks, and replaces it.
 *
 * Raft assumes that disks never go back in time. After a restore from volume snapshots they have,
 * so a follower compares its logs with a leader's before it takes or acknowledges entries. If they
 * differ, and the other voters confirm that leader, the replica moves its data aside (aside.h) and
 * starts again as a recovering replica. See docs/internals/replication.md, "Diverged replicas".
 *
 * The follower sends its commit index with that entry's term, the first uncommitted batch of
 * each term, and the last batch of each log. Meanwhile it responds to heartbeats, but serves no
 * consumer. After a difference it ignores that leader, and denies it its vote for a while. */
#ifndef OTTLA_BROKER_REPLICA_DIVERGENCE_DIVERGENCE_H
#define OTTLA_BROKER_REPLICA_DIVERGENCE_DIVERGENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/machine.h"
#include "broker/replica/peer_service.h"

struct group;
struct raft_message;

/* A replica's state; zero when it opens. */
struct divergence {
    uint64_t term; /* in which the logs matched those of `leader`; 0: never */
    int32_t leader;
    struct divergence_check *check; /* null unless a comparison runs or has failed */
};

/* Whether a received message may go to Raft. A new leader's first one may start a comparison. */
bool divergence_admits(struct group *group, const struct raft_message *message);

/* Replicas that have applied the same entries must have the same log ends. A leader puts the sum of
 * its own into a message's `note`, and sets `accepted`. A leader of release 0.7.0 does neither. */
void divergence_add_proof(const struct group *group, struct raft_message *message);

/* Raft has taken the message. If the sums differ, the replica acknowledges nothing more. */
void divergence_check_proof(struct group *group, const struct raft_message *message);

/* Whether a message may be sent. Removes the acknowledgements that no comparison covers. */
bool divergence_filter_reply(const struct group *group, struct raft_message *message);

/* Whether the replica may copy from this leader. */
bool divergence_allows_catch_up(struct group *group, int32_t leader, uint64_t term);

/* Whether the replica's data is in doubt, so that consumers must not read it. */
bool divergence_is_possible(const struct group *group);

/* Whether a comparison has found a difference. */
bool divergence_is_found(const struct group *group);

/* The caller knows that this follower has diverged. It is replaced once a leader is confirmed,
 * never inside this call. `reason` is a literal for the log. */
void divergence_declare(struct group *group, const char *reason);

/* The partition group closes. */
void divergence_end(struct group *group);

#endif
