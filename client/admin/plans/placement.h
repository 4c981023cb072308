/* Proposes replica lists for a topic, without any request. */
#ifndef OTTLA_CLIENT_ADMIN_PLANS_PLACEMENT_H
#define OTTLA_CLIENT_ADMIN_PLANS_PLACEMENT_H

#include "client/admin/topics.h"

/* Places each partition on `replication_factor` distinct brokers, from 1 to brokers.count. Leaders
 * rotate over the brokers, starting at position `start`. A partition's replicas are in as many
 * racks as possible; brokers without a rack count as one rack. */
struct replica_lists admin_place_replicas(struct arena *arena, struct node_infos brokers,
                                          int32_t partitions, int32_t replication_factor,
                                          int32_t start);

#endif
