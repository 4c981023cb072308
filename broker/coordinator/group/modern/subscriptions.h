/* The topics that a group subscribes to, by name and by pattern. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_SUBSCRIPTIONS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_SUBSCRIPTIONS_H

#include "broker/coordinator/group/modern/group.h"

/* Sorts names and drops duplicates. */
void names_sort(struct view *names, int32_t *count);

/* Whether a sorted list has the name. */
bool names_have(const struct view *names, int32_t count, struct view name);

/* Whether both subscribe to the same names and pattern. */
bool subscriptions_equal(const struct consumer_group_member_metadata_value *a,
                         const struct consumer_group_member_metadata_value *b);

/* Count a member's subscription in and out. */
void subscriptions_add(struct modern_group *group,
                       const struct consumer_group_member_metadata_value *member);
void subscriptions_drop(struct modern_group *group,
                        const struct consumer_group_member_metadata_value *member);

/* The entry, or null. */
struct subscribed_name *subscribed_name(const struct modern_group *group, struct view name);
struct subscribed_pattern *subscribed_pattern(const struct modern_group *group,
                                              struct view expression);

/* Looks the names up in the metadata. Returns a hash of the topics that exist. */
uint64_t subscriptions_refresh(struct modern_group *group);

/* A hash of bytes and a number, to be summed with others. */
uint64_t subscriptions_hash(struct view bytes, uint64_t number);

/* Drops the topics that the member no longer subscribes to from its target assignment. */
void subscriptions_prune_target(struct modern_member *member);

/* The topics that a pattern matched. */
struct pattern_match {
    bool is_done;
    struct view *topics;
    int32_t count;
};

/* Matches the pattern against the topics that the sender may describe, unless the group's result is
 * current. `group` may be null. False: the call has failed. */
bool pattern_match(struct modern_call *call, const struct modern_group *group,
                   struct view expression, struct pattern_match *match);

/* Makes a match the topics of a subscribed pattern. Returns whether they changed. */
bool pattern_update(struct modern_group *group, struct view expression,
                    const struct pattern_match *match);

/* Takes a pattern's record, without noting it. It has no effect without a subscriber. */
void pattern_take(struct modern_group *group, struct view expression, struct view record);

#endif
