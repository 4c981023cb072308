/* Retention of tiered partitions. Each replica applies the local retention to its own log. The
 * leader applies retention.ms and retention.bytes to both tiers, by a record in the tier log.
 * Neither needs the store to be available. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_TIER_RETENTION_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_TIER_RETENTION_H

#include "broker/replica/core/partition.h"

/* partition_log_retention for any log of a partition group, tiered or not. */
void tier_retention_run(struct partition *partition, int64_t now_ms);

/* Whether the topic is tiered or the partition has remote segments. */
bool partition_is_tiered(const struct partition *partition);

/* Deletes the local segments that the local retention and the tier log allow. */
void tier_retention_trim(struct partition *partition, int64_t now_ms);

/* On the leader: proposes a new log start offset, if one is due. */
void tier_retention_expire(struct partition *partition, int64_t now_ms);

/* Local segments below this offset may go, because their upload is synced in the tier log. -1: none
 * may. */
int64_t tier_retention_uploaded(const struct partition *partition);

#endif
