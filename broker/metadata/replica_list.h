/* Validity of a partition group's replica list, for records that are proposed or replayed. */
#ifndef OTTLA_BROKER_METADATA_REPLICA_LIST_H
#define OTTLA_BROKER_METADATA_REPLICA_LIST_H

#include <stdbool.h>
#include <stdint.h>

/* The largest Raft configuration (RAFT_MEMBERS_MAX). */
enum { REPLICA_LIST_MAX = 1024 };

/* Whether the list has 1 to REPLICA_LIST_MAX broker ids, none of them negative or repeated. */
bool replica_list_is_valid(const int32_t *replicas, int32_t count);

/* Removes repeated broker ids in place and keeps the order. Returns the new count. A list that is
 * too long to be valid stays unchanged. */
int32_t replica_list_remove_repeats(int32_t *replicas, int32_t count);

#endif
