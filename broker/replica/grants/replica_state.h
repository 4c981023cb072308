/* Describes a replica for the choice of the best survivor in an unclean election. */
#ifndef OTTLA_BROKER_REPLICA_GRANTS_REPLICA_STATE_H
#define OTTLA_BROKER_REPLICA_GRANTS_REPLICA_STATE_H

#include "broker/replica/core/group.h"
#include "messages/peer_placement.h"

/* `group` is null if it is not open. The caller frees the two arrays of the result. */
struct peer_survey_response_replica replica_state_of(const struct group *group);

/* The distance to keep from any known term of lost replicas: they may have held more elections. */
enum { GRANTS_TERM_MARGIN = 1000 };

#endif
