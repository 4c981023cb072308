/* Discards a replica whose log is too old to catch up, and opens it again, empty, as a recovering
 * replica. That happens to a compacted log that ends below tombstones which the leader has purged:
 * for example, the replica was reassigned away and back while its node was down. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_GROUP_DISCARD_H
#define OTTLA_BROKER_REPLICA_RECOVERY_GROUP_DISCARD_H

#include "broker/replica/core/group.h"

/* Closes the partition group, which must not lead. Its metadata changes wait until it is open
 * again. */
void group_discard(struct group *group);

/* The same, but the partition directories move into `folder`, which exists in the same data
 * directory. Null deletes them. */
void group_discard_to(struct group *group, const char *folder);

#endif
