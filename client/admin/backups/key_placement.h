/* Finds out how a topic's producers map keys to partitions: clients differ in their default. */
#ifndef OTTLA_CLIENT_ADMIN_BACKUPS_KEY_PLACEMENT_H
#define OTTLA_CLIENT_ADMIN_BACKUPS_KEY_PLACEMENT_H

#include "client/metadata.h"

typedef int32_t key_placement(struct view key, int32_t partition_count);

/* The partitioner of Java, librdkafka or sarama that explains most of the topic's newest keys.
 * Without keys it is Java's. A failure is the client's. */
MUST_USE bool key_placement_find(struct client *client, struct arena *arena,
                                 const struct topic_info *topic, key_placement **found);

#endif
