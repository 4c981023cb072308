/* The part of the Metadata response that DescribeTopicPartitions shares. */
#ifndef OTTLA_BROKER_API_CLUSTER_METADATA_H
#define OTTLA_BROKER_API_CLUSTER_METADATA_H

#include <stdint.h>

#include "broker/request/request.h"
#include "broker/metadata/topic_image.h"
#include "messages/metadata.h"

/* Fills in the leader, replicas, ISR and offline replicas of a partition group's partitions, but no
 * partition index. The arrays are the request's or the group's. Returns the number of online
 * replicas, which start at isr_nodes. */
int32_t metadata_describe_group(struct request *request, const struct partition_group *group,
                                struct metadata_response_metadata_response_partition *partition);

#endif
