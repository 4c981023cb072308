/* The transitions of a replica's state, and the predicates on it. */
#include "broker/replica/core/group_state.h"

#include <assert.h>

#include "broker/replica/core/group.h"

static void enter(struct group *group, enum group_phase phase)
{
    static const bool is_allowed[GROUP_CLOSED + 1][GROUP_CLOSED + 1] = {
        [GROUP_OPENING] = {[GROUP_ONLINE] = true, [GROUP_OFFLINE] = true, [GROUP_CLOSED] = true},
        [GROUP_ONLINE] = {[GROUP_FAILING] = true, [GROUP_CLOSED] = true},
        [GROUP_FAILING] = {[GROUP_OFFLINE] = true, [GROUP_CLOSED] = true},
        [GROUP_OFFLINE] = {[GROUP_CLOSED] = true},
    };
    assert(is_allowed[group->state.phase][phase]);
    group->state.phase = phase;
}

void group_set_online(struct group *group)
{
    enter(group, GROUP_ONLINE);
}

void group_set_failing(struct group *group, enum status cause)
{
    assert(cause != STATUS_OK);
    enter(group, GROUP_FAILING);
    group->state.cause = cause;
}

void group_set_offline(struct group *group, enum offline_reason reason, enum status cause)
{
    assert(cause != STATUS_OK);
    enter(group, GROUP_OFFLINE);
    group->state.reason = reason;
    group->state.cause = cause;
}

void group_set_closed(struct group *group)
{
    enter(group, GROUP_CLOSED);
}

bool group_is_online(const struct group *group)
{
    return group->state.phase == GROUP_ONLINE;
}

bool group_is_failing(const struct group *group)
{
    return group->state.phase == GROUP_FAILING;
}

bool group_is_offline(const struct group *group)
{
    return group->state.phase == GROUP_OFFLINE;
}

bool group_is_offline_for(const struct group *group, enum offline_reason reason)
{
    return group_is_offline(group) && group->state.reason == reason;
}

bool group_is_closed(const struct group *group)
{
    return group->state.phase == GROUP_CLOSED;
}

bool group_may_write(const struct group *group)
{
    return group_is_online(group) || group_is_failing(group);
}

enum status group_failure(const struct group *group)
{
    assert(!group_is_online(group));
    return group->state.cause != STATUS_OK ? group->state.cause : STATUS_CLOSED;
}

/* A version that is too new may be a flipped bit. */
enum offline_reason offline_reason_of(enum status cause)
{
    bool is_corrupt = cause == STATUS_CORRUPT || cause == STATUS_UNSUPPORTED;
    return is_corrupt ? OFFLINE_CORRUPT : OFFLINE_UNREADABLE;
}
