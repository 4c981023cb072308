/* Share groups (KIP-932) in the group coordinator: their members, and the list of the partitions
 * that have state at the share coordinators. A partition is assigned once its state exists. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_SHARE_SHARE_H
#define OTTLA_BROKER_COORDINATOR_GROUP_SHARE_SHARE_H

#include "broker/coordinator/group/modern/group.h"

struct assignor_input;

/* ShareGroupHeartbeat and ShareGroupDescribe. */
void share_heartbeat(struct modern_call *call);
void share_describe(struct modern_call *call);

/* The first step of DescribeShareGroupOffsets: responds with the partitions to be described. */
void share_list_partitions(struct modern_call *call);

/* AlterShareGroupOffsets and DeleteShareGroupOffsets. */
void share_alter_offsets(struct modern_call *call);
void share_delete_offsets(struct modern_call *call);

/* For DeleteGroups: true if the empty group has no state left. Else it takes the call, and runs it
 * again when the state is deleted. */
bool share_delete_state(struct modern_call *call, struct modern_group *group);

/* Whether the call must wait for a change of share state to end. The group may be of any type. */
bool share_is_busy(const struct modern_group *group, const struct modern_call *call);

/* A batch of the group was committed: asks for the state of partitions that it lists as new. */
void share_state_committed(struct modern_group *group);

/* Forgets the request that waits for a remote call. The group may be of any type. */
void share_forget_request(struct modern_group *group);

/* The topic was deleted. The share coordinators drop its state themselves. */
void share_forget_topic(struct modern_group *group, struct uuid id);

/* Gives each partition at least one subscriber, and each subscriber a partition of each topic. */
void assign_simple(struct assignor_input *input);

#endif
