/* Finds, fences, admits and updates the sender of a heartbeat. */
#include "broker/coordinator/group/modern/heartbeat.h"

#include <assert.h>

#include "base/log.h"
#include "broker/coordinator/group/modern/migration.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

enum { REQUEST_MAX_BYTES = 2 * 1024 * 1024 };

/* For a while after a change, members are asked for heartbeats this often, so that partitions move
 * within a fraction of the heartbeat interval. A group sends at most 2,000 of these a second. */
enum { HURRIED_INTERVAL_MS = 100, HURRIED_MEMBERS_PER_MS = 2, HURRIED_INTERVALS = 2 };

struct view heartbeat_field(struct view given, struct view old)
{
    return given.data != NULL ? given : old;
}

struct view heartbeat_text(struct view text)
{
    return text.data != NULL ? text : VIEW_EMPTY;
}

static bool is_blank(struct view text)
{
    bool is_blank = text.data != NULL;
    for (size_t i = 0; i < text.length && is_blank; i++) {
        is_blank = text.data[i] <= ' ';
    }
    return is_blank;
}

bool heartbeat_fits(struct modern_call *call)
{
    struct buffer bytes = {0};
    bool fits = message_encode_to(api_find(call->api)->request, call->context.version,
                                  call->request, &bytes) == STATUS_OK &&
                bytes.length <= REQUEST_MAX_BYTES;
    call->request_bytes = bytes.length;
    buffer_free(&bytes);
    if (!fits) {
        modern_fail(call, KAFKA_INVALID_REQUEST, "The request is larger than %d bytes.",
                    REQUEST_MAX_BYTES);
    }
    return fits;
}

static const char *invalid_field(const struct heartbeat *heartbeat)
{
    const struct modern_call *call = heartbeat->call;
    bool may_lack_id = call->api == API_CONSUMER_GROUP_HEARTBEAT && call->context.version == 0 &&
                       heartbeat->epoch <= EPOCH_JOIN && heartbeat->epoch != EPOCH_LEAVE;
    int32_t lowest = heartbeat->type->is_exclusive ? EPOCH_STATIC_LEAVE : EPOCH_LEAVE;
    if (!may_lack_id && is_blank(heartbeat->member_id)) {
        return "MemberId is empty.";
    }
    if (is_blank(heartbeat->group_id)) {
        return "GroupId is empty.";
    }
    if (is_blank(heartbeat->instance_id)) {
        return "InstanceId is empty.";
    }
    if (is_blank(heartbeat->rack_id)) {
        return "RackId is empty.";
    }
    if (heartbeat->epoch < lowest) {
        return "MemberEpoch is invalid.";
    }
    bool lacks_instance =
        heartbeat->epoch == EPOCH_STATIC_LEAVE && heartbeat->instance_id.data == NULL;
    return lacks_instance ? "Member epoch -2 needs an InstanceId." : NULL;
}

bool heartbeat_validate(struct heartbeat *heartbeat)
{
    assert(heartbeat->group == NULL && heartbeat->member == NULL);
    const char *problem = invalid_field(heartbeat);
    if (problem != NULL) {
        modern_fail(heartbeat->call, KAFKA_INVALID_REQUEST, "%s", problem);
    }
    return problem == NULL && heartbeat_fits(heartbeat->call);
}

struct view heartbeat_new_member_id(struct modern_call *call)
{
    const struct coordinator_host *host = &call->all->coordinator->host;
    char text[UUID_TEXT_LENGTH + 1];
    uuid_text(host->new_uuid(host->owner), text);
    return modern_copy(call, view_text(text));
}

static bool find_group(struct heartbeat *heartbeat)
{
    assert(heartbeat->group_id.length > 0);
    struct modern_call *call = heartbeat->call;
    bool exists = modern_find(call->all, heartbeat->group_id) != NULL;
    if (!exists && heartbeat->epoch > EPOCH_JOIN && call->context.follows_switch) {
        /* The member joins again, whereas GROUP_ID_NOT_FOUND would be fatal for it. */
        modern_fail(call, KAFKA_UNKNOWN_MEMBER_ID, "Group %.*s has no members in this cluster.",
                    VIEW_PRINT(heartbeat->group_id));
        return false;
    }
    if (heartbeat->epoch != EPOCH_JOIN || exists) {
        heartbeat->group = modern_require(call, heartbeat->type, heartbeat->group_id);
        return heartbeat->group != NULL;
    }
    struct consumer_group *classic = coordinator_group(call->all->coordinator, heartbeat->group_id);
    if (classic == NULL || (classic->state == GROUP_EMPTY && heartbeat->type->is_exclusive)) {
        return true;
    }
    heartbeat->group = heartbeat->type == &consumer_group_type
                           ? migration_upgrade(call, classic, heartbeat->instance_id)
                           : modern_require(call, heartbeat->type, heartbeat->group_id);
    return heartbeat->group != NULL;
}

static bool has_room(const struct heartbeat *heartbeat)
{
    assert(heartbeat->epoch == EPOCH_JOIN);
    const struct modern_group *group = heartbeat->group;
    int64_t max = modern_number(group->all, group->id, group->type->max_size);
    if (heartbeat->member != NULL || (int64_t)modern_member_count(group) < max) {
        return true;
    }
    modern_fail(heartbeat->call, KAFKA_GROUP_MAX_SIZE_REACHED,
                "The %s group is full: it has %d members.", group->type->name, (int)max);
    return false;
}

/* A static member takes the place of its predecessor once that has left. It may also repeat its
 * own join, whose response was lost. */
static bool may_replace(const struct heartbeat *heartbeat, const struct modern_member *old)
{
    assert(view_equal(old->metadata.instance_id, heartbeat->instance_id));
    const struct modern_member *namesake = modern_member(heartbeat->group, heartbeat->member_id);
    bool is_released =
        old->epoch == EPOCH_STATIC_LEAVE || heartbeat->is_classic || modern_is_classic(old);
    if (namesake == old || (is_released && namesake == NULL)) {
        return true;
    }
    modern_fail(heartbeat->call, KAFKA_UNRELEASED_INSTANCE_ID,
                "Instance id %.*s is in use by member %.*s.", VIEW_PRINT(heartbeat->instance_id),
                VIEW_PRINT(old->id));
    return false;
}

static bool find_member(struct heartbeat *heartbeat)
{
    if (!find_group(heartbeat)) {
        return false;
    }
    struct modern_group *group = heartbeat->group;
    bool joins = heartbeat->epoch == EPOCH_JOIN;
    if (group == NULL) {
        assert(joins);
        return true;
    }
    struct modern_member *holder = modern_static_member(group, heartbeat->instance_id);
    bool goes_by_id = heartbeat->instance_id.data == NULL || (joins && holder == NULL);
    heartbeat->member = goes_by_id ? modern_member(group, heartbeat->member_id) : holder;
    if (joins) {
        return has_room(heartbeat) && (holder == NULL || may_replace(heartbeat, holder));
    }
    if (heartbeat->member == NULL) {
        modern_fail(heartbeat->call, KAFKA_UNKNOWN_MEMBER_ID, "Group %.*s has no %s %.*s.",
                    VIEW_PRINT(group->id), goes_by_id ? "member" : "instance",
                    VIEW_PRINT(goes_by_id ? heartbeat->member_id : heartbeat->instance_id));
        return false;
    }
    if (!view_equal(heartbeat->member->id, heartbeat->member_id)) {
        modern_fail(heartbeat->call, KAFKA_FENCED_INSTANCE_ID,
                    "Instance id %.*s now belongs to member %.*s.",
                    VIEW_PRINT(heartbeat->instance_id), VIEW_PRINT(heartbeat->member->id));
        return false;
    }
    return true;
}

bool modern_admits(struct modern_call *call, size_t bytes, enum growth growth)
{
    if (coordinator_admits(call->all->coordinator, &call->context, bytes, growth)) {
        return true;
    }
    modern_fail(call, KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                "The memory for groups is full. Delete unused ones, or raise ottla.memory.bytes.");
    return false;
}

/* The progress of a share group is at other coordinators, so any that exists counts. */
static enum growth member_growth(const struct heartbeat *heartbeat)
{
    const struct modern_group *group = heartbeat->group;
    if (group != NULL && group->type == &share_group_type) {
        return GROWTH_MEMBER;
    }
    return coordinator_member_growth(heartbeat->call->all->coordinator, heartbeat->group_id);
}

/* A member is kept encoded and decoded. Its later requests also list its partitions, so only a much
 * larger one may be about to grow it. */
static bool has_memory(const struct heartbeat *heartbeat)
{
    enum { COPIES = 4, USUAL_REQUEST_BYTES = 4096 };
    size_t bytes = heartbeat->call->request_bytes;
    if (heartbeat->member == NULL) {
        size_t own_bytes = 2 * (size_t)MEMBER_BYTES + (heartbeat->group == NULL ? GROUP_BYTES : 0);
        return modern_admits(heartbeat->call, own_bytes + COPIES * bytes, member_growth(heartbeat));
    }
    size_t usual_bytes = heartbeat->member->record.bytes.length + USUAL_REQUEST_BYTES;
    return bytes <= usual_bytes || heartbeat->epoch < EPOCH_JOIN ||
           modern_admits(heartbeat->call, COPIES * (bytes - usual_bytes), GROWTH_BRIEF);
}

bool heartbeat_find(struct heartbeat *heartbeat)
{
    return find_member(heartbeat) && has_memory(heartbeat);
}

/* The previous epoch is valid if the response with the current one was lost. */
bool heartbeat_check_epoch(struct heartbeat *heartbeat)
{
    const struct modern_member *member = heartbeat->member;
    assert(heartbeat->epoch >= EPOCH_JOIN);
    if (heartbeat->epoch == EPOCH_JOIN || heartbeat->epoch == member->epoch) {
        return true;
    }
    bool owns_no_others = heartbeat->owned.is_given && !heartbeat->owned.has_others;
    if (heartbeat->epoch < member->epoch && heartbeat->epoch == member->previous_epoch &&
        (owns_no_others || !heartbeat->type->is_exclusive)) {
        return true;
    }
    modern_fail(heartbeat->call, KAFKA_FENCED_MEMBER_EPOCH,
                "The member sent epoch %d, but its epoch is %d. It must give up its partitions and "
                "join again.",
                heartbeat->epoch, member->epoch);
    return false;
}

void heartbeat_enter(struct heartbeat *heartbeat)
{
    assert(heartbeat->group == NULL || heartbeat->group->type == heartbeat->type);
    if (heartbeat->group == NULL) {
        heartbeat->group =
            migration_create(heartbeat->call->all, heartbeat->type, heartbeat->group_id);
    }
    struct modern_group *group = heartbeat->group;
    if (heartbeat->member == NULL) {
        assert(heartbeat->epoch == EPOCH_JOIN);
        heartbeat->member = modern_member_new(group, heartbeat->member_id);
        heartbeat->has_joined = true;
    } else if (heartbeat->epoch == EPOCH_JOIN &&
               modern_static_member(group, heartbeat->instance_id) != NULL) {
        modern_member_replace(heartbeat->member, heartbeat->member_id);
    }
}

void heartbeat_leave(struct heartbeat *heartbeat)
{
    struct modern_member *member = heartbeat->member;
    assert(heartbeat->epoch < EPOCH_JOIN && member != NULL);
    if (heartbeat->epoch == EPOCH_LEAVE) {
        modern_remove(member);
        modern_members_left(heartbeat->group, "left", heartbeat->member_id);
        return;
    }
    modern_unclaim(member);
    member->epoch = EPOCH_STATIC_LEAVE;
    member->state = MEMBER_STABLE;
    assigned_free(&member->revoking);
    for (size_t i = 0; i < member->assigned.count; i++) {
        member->assigned.items[i].epoch = 0;
    }
    modern_claim(member);
    coordinator_timer_stop(&heartbeat->group->all->timers, &member->revocation);
    heartbeat->type->save_current(member);
}

void heartbeat_refresh(struct modern_group *group, const struct modern_member *member,
                       const char *change)
{
    assert(member == NULL || (member->group == group && change != NULL));
    uint64_t version = modern_topics_version(group->all);
    int64_t old_hash = group->metadata_hash;
    if (group->needs_refresh || version != group->topics_version) {
        group->metadata_hash = (int64_t)group->type->refresh(group);
        group->topics_version = version;
        group->needs_refresh = false;
    }
    if (member != NULL) {
        modern_bump_epoch(group, change, member->id);
    } else if (group->metadata_hash != old_hash) {
        modern_bump_epoch(group, "its topics or settings changed", VIEW_NULL);
    }
}

bool heartbeat_assign(struct modern_group *group)
{
    if (group->assignment_epoch >= group->epoch) {
        return true;
    }
    int64_t now_ms = modern_now(group);
    int64_t interval_ms = modern_number(group->all, group->id, group->type->assignment_interval);
    if (group->assignment_ms > 0 && group->assignment_ms <= now_ms &&
        now_ms - group->assignment_ms < interval_ms) {
        return false;
    }
    assert(!group->needs_refresh && group->members != NULL);
    group->type->assign(group);
    modern_set_assignment_epoch(group, group->epoch, now_ms);
    return true;
}

bool heartbeat_reconcile(struct heartbeat *heartbeat, bool has_new_subscription)
{
    assert(heartbeat->member->group == heartbeat->group);
    struct modern_group *group = heartbeat->group;
    if (has_new_subscription && group->assignment_epoch < group->epoch) {
        subscriptions_prune_target(heartbeat->member);
    }
    bool has_changed = modern_reconcile(heartbeat->member, &heartbeat->owned, has_new_subscription);
    modern_touch(heartbeat->member);
    if (!group->is_logged_stable && modern_is_stable(group)) {
        size_t count = modern_member_count(group);
        group->is_logged_stable = true;
        group->all->coordinator->rebalances++;
        log_event(LOG_EVENT_REBALANCE, "coordinator",
                  "%s group %.*s is stable in epoch %d with %zu member%s.", group->type->title,
                  VIEW_PRINT(group->id), group->epoch, count, count == 1 ? "" : "s");
    }
    return has_changed;
}

int32_t heartbeat_interval_ms(const struct modern_group *group, bool expects_change)
{
    assert(group->members != NULL);
    int64_t interval_ms = modern_number(group->all, group->id, group->type->heartbeat_interval);
    int64_t hurried_ms = (int64_t)modern_member_count(group) / HURRIED_MEMBERS_PER_MS;
    hurried_ms = hurried_ms > HURRIED_INTERVAL_MS ? hurried_ms : HURRIED_INTERVAL_MS;
    bool hurries = (expects_change || !modern_is_stable(group)) && hurried_ms < interval_ms &&
                   modern_now(group) - group->changed_ms < HURRIED_INTERVALS * interval_ms;
    return (int32_t)(hurries ? hurried_ms : interval_ms);
}

bool heartbeat_stays(struct heartbeat *heartbeat, struct view *member_id, int32_t *member_epoch)
{
    if (!heartbeat_find(heartbeat)) {
        return false;
    }
    *member_id = heartbeat->member_id;
    if (heartbeat->epoch >= EPOCH_JOIN) {
        return true;
    }
    heartbeat_leave(heartbeat);
    *member_epoch = heartbeat->epoch;
    modern_respond(heartbeat->call, heartbeat->group);
    return false;
}
