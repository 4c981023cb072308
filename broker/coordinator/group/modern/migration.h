/* Online migration between classic groups and consumer groups (KIP-848), and the change of an empty
 * group's type. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_MIGRATION_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_MIGRATION_H

#include "broker/coordinator/group/modern/group.h"
#include "messages/consumer_protocol.h"

/* Creates a group, in place of the classic group with that id if there is one. */
struct modern_group *migration_create(struct modern_groups *all, const struct modern_type *type,
                                      struct view id);

/* Turns a classic group with members into a consumer group, for a member that joins with this
 * instance id. Null: the call has failed, and nothing has changed. */
struct modern_group *migration_upgrade(struct modern_call *call, struct consumer_group *classic,
                                       struct view instance_id);

/* Whether only classic members are left, and the policy allows a classic group. */
bool migration_may_downgrade(const struct modern_group *group);

/* Ends the group, and stores its members as a classic group. */
void migration_downgrade(struct modern_group *group, bool needs_rebalance);

/* Releases a group that has ended, and starts the classic group that follows it, if any. */
void migration_finish(struct modern_group *group);

/* Whether group.consumer.migration.policy is `disabled`. */
bool migration_is_disabled(const struct modern_groups *all);

/* The first protocol of the first classic member that all classic members support, or null. */
struct view migration_common_protocol(const struct modern_group *group);

/* Whether all classic members support the protocol. */
bool migration_all_support(const struct modern_group *group, struct view protocol);

/* Decodes the metadata of a classic member. False if it is malformed. */
bool migration_read_subscription(struct view bytes, struct arena *arena,
                                 struct consumer_protocol_subscription *subscription);

/* Appends a classic member's partitions in the form of SyncGroup. */
void migration_write_assignment(const struct modern_member *member, struct buffer *bytes);

#endif
