/* The second step of DescribeShareGroupOffsets: the start offset and the lag of each partition. */
#ifndef OTTLA_BROKER_API_GROUPS_SHARE_OFFSETS_H
#define OTTLA_BROKER_API_GROUPS_SHARE_OFFSETS_H

#include "broker/request/request.h"
#include "messages/describe_share_group_offsets.h"

/* Fills the partitions that the group coordinators listed, and responds. On the request's home;
 * `response` lives as long as the request. */
void share_offsets_complete(struct request *request,
                            struct describe_share_group_offsets_response *response);

#endif
