/* The members of a group: their metadata, indexes and timers. */
#include <assert.h>
#include <stdlib.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/consumer.h"
#include "broker/coordinator/group/modern/migration.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "broker/coordinator/group/streams/streams.h"

struct modern_member *modern_member(const struct modern_group *group, struct view id)
{
    struct modern_member *member = NULL;
    if (id.data != NULL) {
        HASH_FIND(hh, group->members, id.data, id.length, member);
    }
    return member;
}

struct modern_member *modern_static_member(const struct modern_group *group, struct view instance)
{
    struct modern_member *member = NULL;
    if (instance.data != NULL) {
        HASH_FIND(hh_instance, group->instances, instance.data, instance.length, member);
    }
    return member;
}

bool modern_is_classic(const struct modern_member *member)
{
    const struct CLASSIC_METADATA *classic = member->metadata.classic_member_metadata;
    return classic != NULL && classic->supported_protocols_count > 0;
}

struct modern_member *modern_member_new(struct modern_group *group, struct view id)
{
    assert(modern_member(group, id) == NULL && !group->is_ending);
    struct modern_member *member = state_new(1, sizeof *member);
    member->group = group;
    member->id = coordinator_text_copy(id);
    member->previous_epoch = -1;
    member->metadata.rebalance_timeout_ms = -1;
    member->metadata.subscribed_topic_regex = VIEW_EMPTY;
    HASH_ADD_KEYPTR(hh, group->members, member->id.data, member->id.length, member);
    group->all->coordinator->modern_members++;
    modern_claim(member);
    return member;
}

static void unindex(struct modern_member *member)
{
    assert(member->group->classic_count >= modern_is_classic(member));
    struct modern_group *group = member->group;
    if (modern_static_member(group, member->metadata.instance_id) == member) {
        HASH_DELETE(hh_instance, group->instances, member);
    }
    enum consumer_assignor vote = consumer_assignor_named(member->metadata.server_assignor);
    if (vote != ASSIGNOR_COUNT) {
        assert(group->votes[vote] > 0);
        group->votes[vote]--;
    }
    group->classic_count -= modern_is_classic(member);
}

static void index_member(struct modern_member *member)
{
    struct modern_group *group = member->group;
    struct view instance = member->metadata.instance_id;
    if (instance.data != NULL && modern_static_member(group, instance) == NULL) {
        HASH_ADD_KEYPTR(hh_instance, group->instances, instance.data, instance.length, member);
    }
    enum consumer_assignor vote = consumer_assignor_named(member->metadata.server_assignor);
    if (vote != ASSIGNOR_COUNT) {
        group->votes[vote]++;
    }
    group->classic_count += modern_is_classic(member);
    group->needs_refresh = true;
}

void modern_member_free(struct modern_member *member)
{
    struct modern_group *group = member->group;
    assert(group->members != NULL);
    coordinator_timer_stop(&group->all->timers, &member->session);
    coordinator_timer_stop(&group->all->timers, &member->revocation);
    modern_unclaim(member);
    unindex(member);
    subscriptions_drop(group, &member->metadata);
    HASH_DELETE(hh, group->members, member);
    group->all->coordinator->modern_members--;
    if (member->streams != NULL) {
        streams_member_free(member);
    }
    assigned_free(&member->assigned);
    assigned_free(&member->revoking);
    assigned_free(&member->target);
    kept_value_free(&member->record);
    coordinator_text_free(&member->id);
    state_free(member);
}

bool modern_member_take(struct modern_member *member, struct view record)
{
    assert(record.length >= 2);
    struct modern_group *group = member->group;
    struct kept_value old_record = member->record;
    const struct consumer_group_member_metadata_value old = member->metadata;
    modern_unclaim(member);
    unindex(member);
    member->record = (struct kept_value){0};
    kept_value_set(&member->record, record);
    group->type->read_member(member);
    kept_value_decoded(&member->record);
    names_sort(member->metadata.subscribed_topic_names,
               &member->metadata.subscribed_topic_names_count);
    if (member->metadata.subscribed_topic_regex.data == NULL) {
        member->metadata.subscribed_topic_regex = VIEW_EMPTY;
    }
    index_member(member);
    modern_claim(member);
    bool has_changed = !subscriptions_equal(&old, &member->metadata);
    if (has_changed) {
        subscriptions_add(group, &member->metadata);
        subscriptions_drop(group, &old);
    }
    kept_value_free(&old_record);
    return has_changed;
}

bool modern_member_update(struct modern_member *member, const struct message_type *type,
                          const void *value)
{
    assert(type->id == member->group->type->keys.member);
    struct buffer record = {0};
    bool has_changed = false;
    record_value_encode(&record, type, value);
    if (!view_equal(buffer_view(&record), member->record.bytes)) {
        modern_save_encoded(member->group, member->group->type->keys.member, member->id,
                            buffer_view(&record));
        has_changed = modern_member_take(member, buffer_view(&record));
    }
    buffer_free(&record);
    return has_changed;
}

/* Notes tombstones for the member's records. */
static void modern_member_erase(struct modern_member *member)
{
    const struct modern_key_types *keys = &member->group->type->keys;
    modern_save(member->group, keys->current, member->id, NULL, NULL);
    modern_save(member->group, keys->target, member->id, NULL, NULL);
    modern_save(member->group, keys->member, member->id, NULL, NULL);
}

void modern_member_replace(struct modern_member *member, struct view id)
{
    struct modern_group *group = member->group;
    assert(modern_member(group, id) == NULL || modern_member(group, id) == member);
    modern_member_erase(member);
    HASH_DELETE(hh, group->members, member);
    struct view copy = coordinator_text_copy(id);
    coordinator_text_free(&member->id);
    member->id = copy;
    HASH_ADD_KEYPTR(hh, group->members, member->id.data, member->id.length, member);
    modern_unclaim(member);
    member->epoch = EPOCH_JOIN;
    member->previous_epoch = EPOCH_JOIN;
    modern_claim(member);
    modern_save_encoded(group, group->type->keys.member, member->id, member->record.bytes);
    group->type->save_target(member);
    group->type->save_current(member);
}

void modern_touch(struct modern_member *member)
{
    assert(member->record.bytes.data != NULL);
    struct modern_group *group = member->group;
    int64_t timeout_ms = modern_is_classic(member)
                             ? member->metadata.classic_member_metadata->session_timeout_ms
                             : modern_number(group->all, group->id, group->type->session_timeout);
    coordinator_timer_start(&group->all->timers, &member->session, TIMER_SESSION,
                            modern_now(group) + timeout_ms);
    coordinator_group_runs(group->all->coordinator,
                           coordinator_group(group->all->coordinator, group->id));
}

void modern_await(struct modern_member *member)
{
    assert(member->group->type->is_exclusive);
    struct modern_group *group = member->group;
    coordinator_timer_start(&group->all->timers, &member->revocation, TIMER_REVOCATION,
                            modern_now(group) + member->metadata.rebalance_timeout_ms);
}

void modern_remove(struct modern_member *member)
{
    assert(modern_member(member->group, member->id) == member);
    modern_member_erase(member);
    modern_member_free(member);
}

void modern_members_left(struct modern_group *group, const char *reason, struct view member)
{
    assert(!group->is_ending);
    if (migration_may_downgrade(group)) {
        migration_downgrade(group, true);
        return;
    }
    if (group->streams != NULL) {
        streams_members_left(group);
    } else {
        group->metadata_hash = (int64_t)group->type->refresh(group);
    }
    modern_bump_epoch(group, reason, member);
    if (group->members == NULL) {
        group->emptied_ms = modern_now(group);
        modern_set_assignment_epoch(group, group->epoch, -group->emptied_ms);
        group->is_logged_stable = true;
    }
}
