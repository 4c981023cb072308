/* A replica that missed an unclean election may have the only copy of acknowledged records. If it
 * is still assigned to its broker, it compares its logs with the leader's (divergence.h). If it was
 * reassigned meanwhile or is offline and corrupt, it cannot compare, and moves its data aside
 * instead of deleting it.
 *
 * It takes a catch-up only from the leader that it follows. Its uncommitted batches count in the
 * comparison, because they may have been acknowledged. With entries from the grant's term on, it
 * has diverged without a comparison. */
#ifndef OTTLA_BROKER_REPLICA_GRANTS_SUPERSEDED_H
#define OTTLA_BROKER_REPLICA_GRANTS_SUPERSEDED_H

#include "broker/replica/core/shard_replicas.h"

/* The replica is to be removed or replaced. True if its data must stay: the replica then moves it
 * aside, and opens again empty. */
bool superseded_keep(struct group *group);

#endif
