/* Consumer groups (KIP-848). */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_CONSUMER_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_CONSUMER_H

#include "broker/coordinator/group/modern/group.h"

/* The assignor with this name; ASSIGNOR_COUNT: none. */
enum consumer_assignor consumer_assignor_named(struct view name);

/* The name of the assignor that the group uses. */
const char *consumer_assignor_of(const struct modern_group *group);

/* Whether group.consumer.assignors has the assignor. */
bool consumer_assignor_is_enabled(const struct modern_groups *all, struct view name);

/* The target assignment record, which has the same form in share groups. */
void consumer_save_target(struct modern_member *member);
void consumer_load_target(struct modern_member *member, struct view record);

/* ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
void consumer_heartbeat(struct modern_call *call);
void consumer_describe(struct modern_call *call);

/* JoinGroup, SyncGroup, Heartbeat and LeaveGroup of a consumer group's classic members. */
void classic_member_join(struct modern_call *call, struct modern_group *group);
void classic_member_sync(struct modern_call *call, struct modern_group *group);
void classic_member_heartbeat(struct modern_call *call, struct modern_group *group);
void classic_member_leave(struct modern_call *call, struct modern_group *group);

#endif
