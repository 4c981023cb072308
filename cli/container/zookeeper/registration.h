/* How a broker with an empty data directory becomes a member of the roster's cluster. */
#ifndef OTTLA_CLI_CONTAINER_ZOOKEEPER_REGISTRATION_H
#define OTTLA_CLI_CONTAINER_ZOOKEEPER_REGISTRATION_H

#include "cli/container/zookeeper/member.h"

/* Waits until the broker has created a cluster, with this id, or is admitted to one. The member
 * then has its origin, id and copy, and *roster, in its arena, is the last one that was written.
 * STATUS_CLOSED on an interrupt; STATUS_INVALID, logged, when another broker has its id. */
MUST_USE enum status registration_run(struct member *member, const char *cluster_id,
                                      struct roster *roster);

/* Registers a member's new address and reads the others', if ZooKeeper responds in time. */
MUST_USE enum status registration_refresh(struct member *member);

#endif
