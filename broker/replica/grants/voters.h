/* Keeps the voters of a partition group equal to the replicas that can take part. One of two leaves
 * them before its broker stops, which needs no grant. A replica that has left them in any way
 * returns when it has caught up. */
#ifndef OTTLA_BROKER_REPLICA_GRANTS_VOTERS_H
#define OTTLA_BROKER_REPLICA_GRANTS_VOTERS_H

#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/replicas.h"

/* On a leader without a pending membership change: starts the next one of those. True if the caller
 * must start no other now. */
bool voters_adjust(struct group *group, const struct partition_group *place);

/* On a leader: whether the node may be a voter of the next membership. */
bool voters_admit(const struct group *group, int32_t node);

/* The brokers have changed: demotes the followers that are stopping. */
void voters_demote_stopping(struct replicas *replicas);

/* At the node's start: whether another member may be running. If this replica is the sole voter
 * only by an old copy of its disk, that member has the newer log, and must get its turn first. */
bool voters_may_be_outdated(const struct group *group);

/* At each tick: a sole voter does not wait for a learner that is no longer a replica. */
void voters_excuse_removed(struct group *group);

#endif
