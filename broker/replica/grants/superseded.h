/* A replica that missed an unclean election may have the only copy of acknowledged records. If it
 * is still assigned to its broker, it compares its logs with the leader's (divergence.h). If it was
 * reassigned meanwhile, no leader contacts it, and it moves its data aside instead of deleting it.
 * */
#ifndef OTTLA_BROKER_REPLICA_GRANTS_SUPERSEDED_H
#define OTTLA_BROKER_REPLICA_GRANTS_SUPERSEDED_H

#include "broker/replica/core/shard_replicas.h"

/* The metadata does not assign the replica to this node. True if its data must stay: the replica
 * then moves it aside, and opens again empty. */
bool superseded_keep(struct group *group);

#endif
