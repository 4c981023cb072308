/* The requests of a member of a consumer group (KIP-848), for membership.c. The coordinator sends a
 * target assignment with a heartbeat response; a later heartbeat reports it as owned. */
#ifndef OTTLA_CLIENT_RECORDS_GROUP_HEARTBEAT_H
#define OTTLA_CLIENT_RECORDS_GROUP_HEARTBEAT_H

#include "client/records/membership.h"

/* The state of a member outside the group, with a new member id. */
struct group_heartbeat *group_heartbeat_new(struct membership *membership);

/* Sends the subscription and the owned partitions. Sets `needs_join` if the target differs. */
MUST_USE bool group_heartbeat_send(struct membership *membership, uint64_t deadline);

/* Joins if necessary, and fills the empty assignment with the target. */
MUST_USE bool group_heartbeat_target(struct membership *membership, struct strings topics,
                                     uint64_t deadline, struct assignment *assignment);

/* Makes the assignment of the last group_heartbeat_target the owned one. */
void group_heartbeat_own(struct membership *membership);

/* Leaves the group and releases the state. A static member keeps its partitions for its session. */
void group_heartbeat_close(struct membership *membership, uint64_t deadline);

#endif
