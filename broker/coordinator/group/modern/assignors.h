/* The assignors of consumer and share groups: pure functions from subscriptions and the last target
 * assignment to the next one. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_ASSIGNORS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_ASSIGNORS_H

#include "broker/coordinator/group/modern/group.h"

struct assignor_topic {
    struct uuid id;
    int32_t partition_count;
    int32_t *subscribers; /* indexes of members, ascending */
    int32_t subscriber_count;
};

struct assignor_input {
    struct arena arena;
    /* Static members by instance id, then the others by member id. */
    struct modern_member **members;
    int32_t member_count;
    struct assignor_topic *topics; /* by id; each has a partition and a subscriber */
    int32_t topic_count;
    struct assignment *targets; /* the result, for each member */
};

/* Lists the members of a group whose subscriptions are refreshed, and their topics. */
void assignor_begin(struct assignor_input *input, struct modern_group *group);

/* The topic, or null. */
const struct assignor_topic *assignor_topic(const struct assignor_input *input, struct uuid id);

/* Whether the member subscribes to the topic, which may be null. */
bool assignor_subscribes(const struct assignor_topic *topic, int32_t member);

/* Makes the result the members' target assignments, and releases the input. */
void assignor_end(struct assignor_input *input);

/* Balances the partitions over their subscribers, and moves as few as it can. */
void assign_uniform(struct assignor_input *input);

/* Gives each subscriber a range of each topic, so that co-partitioned topics can be joined. */
void assign_range(struct assignor_input *input);

#endif
