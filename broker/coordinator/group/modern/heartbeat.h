/* The steps that the heartbeats of all group types share. Those that return a bool have failed the
 * call when it is false. Nothing changes before heartbeat_enter. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_HEARTBEAT_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_HEARTBEAT_H

#include "broker/coordinator/group/modern/group.h"

struct heartbeat {
    struct modern_call *call;
    const struct modern_type *type;
    struct view group_id;
    struct view member_id;
    struct view instance_id;
    struct view rack_id;
    int32_t epoch;
    bool is_classic; /* a JoinGroup */

    struct modern_group *group;   /* null until it is created */
    struct modern_member *member; /* likewise */
    struct ownership owned;
    bool has_joined;
};

/* Checks the ids, the epoch and the size of the request. */
bool heartbeat_validate(struct heartbeat *heartbeat);

/* Whether the request is small enough to be stored. */
bool heartbeat_fits(struct modern_call *call);

/* A random member id, in the arena. */
struct view heartbeat_new_member_id(struct modern_call *call);

/* Finds the group and the member, and checks that a new one may join. An upgrade of a classic group
 * is the one change that it makes. */
bool heartbeat_find(struct heartbeat *heartbeat);

/* heartbeat_find, and then the response to a heartbeat that leaves. It sets those fields of the
 * response. False: the call has ended. */
bool heartbeat_stays(struct heartbeat *heartbeat, struct view *member_id, int32_t *member_epoch);

/* Checks the member epoch, once `owned` is filled. */
bool heartbeat_check_epoch(struct heartbeat *heartbeat);

/* Creates the group and the member if they are new, or replaces a static member. */
void heartbeat_enter(struct heartbeat *heartbeat);

/* Removes the member, or lets a static one keep its partitions until its session ends. */
void heartbeat_leave(struct heartbeat *heartbeat);

/* Raises the group epoch if `member` (may be null) has changed or the topics have. */
void heartbeat_refresh(struct modern_group *group, const struct modern_member *member,
                       const char *change);

/* Computes a target assignment if one is due. False: it must wait for the assignment interval. */
bool heartbeat_assign(struct modern_group *group);

/* Reconciles the member and restarts its session. Returns whether its partitions changed. */
bool heartbeat_reconcile(struct heartbeat *heartbeat, bool has_new_subscription);

/* When the member is to send its next heartbeat. */
int32_t heartbeat_interval_ms(const struct modern_group *group, bool expects_change);

/* The new value of a field: null in a heartbeat means unchanged. */
struct view heartbeat_field(struct view given, struct view old);

/* The text, or the empty one for null. */
struct view heartbeat_text(struct view text);

#endif
