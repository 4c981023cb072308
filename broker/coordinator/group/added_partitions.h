/* Starts a group at offset 0 in the partitions that were added after it began to read their topic.
 * With auto.offset.reset=latest it would skip the records that came before its rebalance.
 *
 * Each committed offset stores the topic's partition count at the group's first commit. So a
 * coordinator needs no event, and may have been down or late when the topic grew. Only a running
 * group without such an offset gets one at that time.
 *
 * Until that has committed, an OffsetFetch without a result gets COORDINATOR_LOAD_IN_PROGRESS. A
 * coordinator that does not know the partition yet returns 0 if the group has subscribed
 * members, or if it suspects its metadata (broker/api/groups/topic_names.h). */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_ADDED_PARTITIONS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_ADDED_PARTITIONS_H

#include "broker/coordinator/group/coordinator.h"

struct stored_topic;

/* The first_partition_count for a new offset of the group. `stored` may be null. */
int32_t added_partitions_first_count(const struct coordinator *coordinator,
                                     const struct stored_group *stored,
                                     const struct coordinator_topic *topic);

/* Whether the group starts at offset 0 in this partition, in which it has no offset. */
bool added_partitions_include(const struct coordinator *coordinator, struct view group,
                              const struct coordinator_topic *topic, int32_t partition);

/* The first such partition from `from` on, of a group that has had members; -1: none. A consumer
 * that assigns its partitions itself may never read it. */
int32_t added_partitions_next(const struct coordinator *coordinator, struct view group,
                              const struct stored_topic *stored, int32_t from);

/* Whether that may be about to change, because the group's first offset is in flight. */
bool added_partitions_are_pending(const struct coordinator *coordinator, struct view group);

/* The topic has grown from `old_count` partitions. */
void added_partitions_store(struct coordinator *coordinator, const struct coordinator_topic *topic,
                            int32_t old_count);

#endif
