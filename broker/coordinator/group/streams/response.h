/* The response of StreamsGroupHeartbeat. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_RESPONSE_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_RESPONSE_H

#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/streams/streams.h"
#include "messages/streams_group_heartbeat.h"

/* Fills it for a member that stays. `delay` says why the assignment is not current, or is null. */
void streams_fill_response(const struct heartbeat *heartbeat, bool has_new_tasks,
                           const char *delay);

#define RESPONSE_TASKS streams_group_heartbeat_response_task_ids

/* A member's tasks of one role, in the response's arena. */
struct RESPONSE_TASKS *streams_list_tasks(struct modern_call *call,
                                          const struct modern_group *group,
                                          const struct assignment *set, enum task_role role,
                                          int32_t *count);

#endif
