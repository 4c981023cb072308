/* The largest record batch that a partition group can store and replicate, whatever
 * max.message.bytes says. A batch must fit the journal of every broker that may hold a replica, and
 * a frame between nodes. */
#ifndef OTTLA_BROKER_REPLICA_CORE_BATCH_LIMIT_H
#define OTTLA_BROKER_REPLICA_CORE_BATCH_LIMIT_H

#include <stddef.h>

struct group;
struct journal;
struct partition_group;
struct shard;

enum { BATCH_LIMIT_MAX_BYTES = 1024 * 1024 * 1024 };

/* For the error message of MESSAGE_TOO_LARGE. */
#define BATCH_LIMIT_REASON \
    "The batch does not fit the journal: raise journal.size.bytes on all brokers"

/* The limit of this journal for batches that are replicated. */
size_t batch_limit_replicated_bytes(const struct journal *journal);

/* The limit for a partition group of a topic, as any shard knows it. */
size_t batch_limit_bytes(const struct shard *shard, const struct partition_group *group);

/* The limit for an open partition group, that of the metadata log included. */
size_t batch_limit_of_group_bytes(const struct group *group);

#endif
