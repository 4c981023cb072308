/* How requests reach the coordinators: to the shard of the group's partition and back. */
#ifndef OTTLA_BROKER_API_GROUPS_GROUP_CALL_H
#define OTTLA_BROKER_API_GROUPS_GROUP_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/request/request.h"
#include "broker/coordinator/group/coordinator.h"

struct coordinator_call;
struct topic_image;

/* The whole request goes to the coordinator of this group, whose answer is the answer. */
void group_call(struct request *request, struct view group_id);

/* Whether the cluster serves this API of consumer, share or streams groups. If not, the request has
 * got its response. */
bool group_call_is_enabled(struct request *request);

/* The context of a coordinator's request: who asks, from where. Memory is the request's. */
struct coordinator_context group_call_context(struct request *request);

/* __consumer_offsets as this shard knows it; null before it was made. Borrowed. */
struct topic_image *group_call_topic(const struct request *request);

/* The may_use_topic of a coordinator call whose `client` is its request. */
bool group_call_may_use_topic(struct coordinator_call *call, struct shard *here, struct view topic);

#endif
