/* Shared subscriptions. Members offer the matching offsets from the group's positions on, and the
 * group assigns them in turn to members with credit. An entry stays in the group until its member
 * saves it as a delivery, so each message is in exactly one of the two. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/mqtt/coordinator/state.h"
#include "protocol/mqtt/topic.h"

enum { MAX_ENTRIES = 1024 }; /* beyond it no offer is accepted */

struct shared_group {
    UT_hash_handle hh;
    struct stored name;
    struct mqtt_group state; /* owns its arrays */
    struct list members;     /* the next in turn is first */
    struct list_link dirty;
};

struct membership {
    struct list_link in_group;
    struct list_link in_session;
    struct shared_group *group;
    struct session *session;
    uint32_t serial; /* of the subscription */
    int32_t credit;
};

static void touch(struct mqtt_machine *machine, struct shared_group *group)
{
    if (!list_contains(&group->dirty)) {
        list_push_back(&machine->dirty_groups, &group->dirty);
        machine->dirty_bytes +=
            group->name.length +
            (size_t)(group->state.positions_count + MAX_ENTRIES) * sizeof(struct mqtt_group_entry);
    }
}

static struct shared_group *find(struct mqtt_machine *machine, struct view name)
{
    struct shared_group *group;
    HASH_FIND(hh, machine->groups, name.data, name.length, group);
    return group;
}

static struct shared_group *add(struct mqtt_machine *machine, struct view name)
{
    assert(name.length > 0);
    struct shared_group *group = memory_new_zero(1, sizeof *group);
    machine->usage.session_bytes += sizeof *group;
    mqtt_store(&group->name, name, &machine->usage.session_bytes);
    list_init(&group->members);
    HASH_ADD_KEYPTR(hh, machine->groups, group->name.data, name.length, group);
    return group;
}

static void forget(struct mqtt_machine *machine, struct shared_group *group)
{
    assert(machine->groups != NULL);
    LIST_EACH(struct membership, member, &group->members, in_group) {
        list_remove(&member->in_session);
        free(member);
    }
    list_unlink(&group->dirty);
    HASH_DEL(machine->groups, group);
    mqtt_store(&group->name, VIEW_NULL, &machine->usage.session_bytes);
    machine->usage.session_bytes -= sizeof *group;
    free(group->state.positions);
    free(group->state.entries);
    free(group);
}

/* A partition that is newer than the group starts at 0. */
static struct mqtt_group_position *position_of(struct mqtt_group *state, struct uuid topic_id,
                                               int32_t partition)
{
    int32_t i = 0;
    while (i < state->positions_count && (state->positions[i].partition != partition ||
                                          !uuid_equal(state->positions[i].topic_id, topic_id))) {
        i++;
    }
    if (i == state->positions_count) {
        state->positions = memory_resize(state->positions, (size_t)++state->positions_count,
                                         sizeof *state->positions);
        state->positions[i] =
            (struct mqtt_group_position){.topic_id = topic_id, .partition = partition};
    }
    return &state->positions[i];
}

static void add_entry(struct mqtt_group *state, struct mqtt_group_entry entry)
{
    state->entries = memory_resize(state->entries, (size_t)state->entries_count + 1, sizeof entry);
    state->entries[state->entries_count++] = entry;
}

static struct membership *member_of(const struct session *session, uint32_t serial)
{
    LIST_EACH(struct membership, member, &session->memberships, in_session) {
        if (member->serial == serial) {
            return member;
        }
    }
    return NULL;
}

static void unassign(struct mqtt_machine *machine, struct membership *member)
{
    struct mqtt_group *state = &member->group->state;
    member->credit = 0;
    for (int32_t i = 0; i < state->entries_count; i++) {
        if (state->entries[i].connection == member->session->state.connection) {
            state->entries[i].connection = 0;
            touch(machine, member->group);
        }
    }
}

static void leave(struct mqtt_machine *machine, struct membership *member)
{
    struct shared_group *group = member->group;
    unassign(machine, member);
    list_remove(&member->in_group);
    list_remove(&member->in_session);
    free(member);
    if (list_is_empty(&group->members)) {
        mqtt_emit(machine, KEY_GROUP, stored_view(group->name), VIEW_NULL);
        forget(machine, group);
    }
}

static void join(struct mqtt_machine *machine, struct session *session,
                 const struct mqtt_subscriptions_item *item)
{
    struct shared_group *group = find(machine, item->filter);
    if (group == NULL) {
        group = add(machine, item->filter);
        for (int32_t i = 0; i < item->starts_count; i++) {
            const struct mqtt_subscriptions_start *at = &item->starts[i];
            *position_of(&group->state, at->topic_id, at->partition) = (struct mqtt_group_position){
                at->topic_id, at->partition, at->offset, at->tail_epoch};
        }
        touch(machine, group);
    }
    struct membership *member = memory_new_zero(1, sizeof *member);
    *member = (struct membership){.group = group, .session = session, .serial = item->serial};
    list_push_back(&group->members, &member->in_group);
    list_push_back(&session->memberships, &member->in_session);
}

void mqtt_groups_update(struct mqtt_machine *machine, struct session *session)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const struct mqtt_subscriptions all = mqtt_stored_subscriptions(session, &arena);
    LIST_EACH(struct membership, member, &session->memberships, in_session) {
        bool stays = false;
        for (int32_t i = 0; i < all.items_count && !stays; i++) {
            stays = all.items[i].serial == member->serial &&
                    view_equal(all.items[i].filter, stored_view(member->group->name));
        }
        if (!stays) {
            leave(machine, member);
        }
    }
    for (int32_t i = 0; i < all.items_count; i++) {
        if (mqtt_filter_is_shared(all.items[i].filter) &&
            member_of(session, all.items[i].serial) == NULL) {
            join(machine, session, &all.items[i]);
        }
    }
    arena_free(&arena);
}

static bool has_online_member(const struct shared_group *group)
{
    LIST_EACH(struct membership, member, &group->members, in_group) {
        if (member->session->lease != NULL) {
            return true;
        }
    }
    return false;
}

void mqtt_groups_release(struct mqtt_machine *machine, struct session *session, bool is_ending)
{
    assert(is_ending || session->lease == NULL);
    if (list_is_empty(&session->memberships)) {
        return;
    }
    LIST_EACH(struct membership, member, &session->memberships, in_session) {
        unassign(machine, member);
    }
    struct mqtt_progress progress;
    struct arena arena;
    int32_t kept = 0;
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_progress_type, stored_view(session->values[KEY_PROGRESS]), &arena,
                     &progress);
    for (int32_t i = 0; i < progress.deliveries_count; i++) {
        struct mqtt_progress_delivery delivery = progress.deliveries[i];
        struct membership *member = member_of(session, delivery.subscription);
        /* A QoS 2 message that was sent goes to no other member [MQTT-4.8.2-5]. */
        if (member != NULL &&
            (delivery.state == MQTT_QUEUED ||
             (delivery.qos < 2 && (is_ending || has_online_member(member->group))))) {
            add_entry(&member->group->state,
                      (struct mqtt_group_entry){.topic_id = delivery.topic_id,
                                                .partition = delivery.partition,
                                                .tail_epoch = delivery.tail_epoch,
                                                .offset = delivery.offset});
            touch(machine, member->group);
        } else {
            progress.deliveries[kept++] = delivery;
        }
    }
    progress.deliveries_count = kept;
    mqtt_session_write(machine, session, KEY_PROGRESS,
                       mqtt_data_encode(&mqtt_progress_type, &progress, &machine->scratch));
    arena_free(&arena);
}

static bool has_entry(const struct mqtt_group *state, const struct mqtt_group_entry *entry)
{
    for (int32_t i = 0; i < state->entries_count; i++) {
        const struct mqtt_group_entry *at = &state->entries[i];
        if (at->offset == entry->offset && at->partition == entry->partition &&
            at->tail_epoch == entry->tail_epoch && uuid_equal(at->topic_id, entry->topic_id)) {
            return true;
        }
    }
    return false;
}

void mqtt_group_settle(struct mqtt_machine *machine, struct session *session,
                       const struct mqtt_state_request_share *share)
{
    assert(session->lease != NULL);
    struct membership *member = member_of(session, share->serial);
    if (member == NULL) {
        return;
    }
    struct mqtt_group *state = &member->group->state;
    struct mqtt_group taken;
    struct arena arena;
    int32_t kept = 0;
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_group_type, share->taken, &arena, &taken);
    for (int32_t i = 0; i < state->entries_count; i++) {
        if (state->entries[i].connection == session->state.connection &&
            has_entry(&taken, &state->entries[i])) {
            touch(machine, member->group);
        } else {
            state->entries[kept++] = state->entries[i];
        }
    }
    state->entries_count = kept;
    arena_free(&arena);
}

/* The connection of the next member with credit; 0 if there is none. */
static int64_t take_turn(struct mqtt_machine *machine, struct shared_group *group)
{
    LIST_EACH(struct membership, member, &group->members, in_group) {
        if (member->credit > 0) {
            assert(member->session->lease != NULL);
            member->credit--;
            list_remove(&member->in_group);
            list_push_back(&group->members, &member->in_group);
            touch(machine, group);
            return member->session->state.connection;
        }
    }
    return 0;
}

static void accept_offer(struct mqtt_machine *machine, struct shared_group *group,
                         const struct mqtt_state_request_offer *offer)
{
    struct mqtt_group_position *at = position_of(&group->state, offer->topic_id, offer->partition);
    int64_t *position = &at->offset;
    int64_t reached = offer->to;
    if (offer->from_epoch != at->tail_epoch) {
        return;
    }
    if (offer->tail_epoch > at->tail_epoch) {
        at->tail_epoch = offer->tail_epoch;
        at->offset = min_i64(at->offset, offer->valid_end);
        touch(machine, group);
    }
    if (offer->from > *position || offer->to <= *position) {
        return;
    }
    for (int32_t i = 0; i < offer->offsets_count; i++) {
        struct mqtt_group_entry entry = {.topic_id = offer->topic_id,
                                         .partition = offer->partition,
                                         .tail_epoch = offer->tail_epoch,
                                         .offset = offer->offsets[i]};
        if (entry.offset < *position) {
            continue;
        }
        entry.connection = group->state.entries_count < MAX_ENTRIES ? take_turn(machine, group) : 0;
        if (entry.connection == 0) {
            reached = entry.offset;
            break;
        }
        add_entry(&group->state, entry);
    }
    if (reached > *position) {
        *position = reached;
        touch(machine, group);
    }
}

struct view mqtt_group_assign(struct mqtt_machine *machine, struct session *session,
                              const struct mqtt_state_request_share *share, struct arena *arena)
{
    struct membership *member = member_of(session, share->serial);
    if (member == NULL) {
        return VIEW_EMPTY;
    }
    struct mqtt_group *state = &member->group->state;
    member->credit = share->credit > 0 ? share->credit : 0;
    for (int32_t i = 0; i < state->entries_count; i++) {
        member->credit -= state->entries[i].connection == session->state.connection;
    }
    for (int32_t i = 0; i < state->entries_count; i++) {
        if (state->entries[i].connection == 0) {
            state->entries[i].connection = take_turn(machine, member->group);
        }
    }
    for (int32_t i = 0; i < share->offers_count; i++) {
        accept_offer(machine, member->group, &share->offers[i]);
    }
    struct mqtt_group own = {.positions = state->positions,
                             .positions_count = state->positions_count};
    for (int32_t i = 0; i < state->entries_count; i++) {
        if (state->entries[i].connection == session->state.connection) {
            add_entry(&own, state->entries[i]);
        }
    }
    struct view encoded =
        arena_copy(arena, mqtt_data_encode(&mqtt_group_type, &own, &machine->scratch));
    assert(encoded.data != NULL);
    free(own.entries);
    return encoded;
}

bool mqtt_groups_replay(struct mqtt_machine *machine, struct view name, struct view value)
{
    struct shared_group *group = find(machine, name);
    struct mqtt_group state;
    struct arena arena;
    if (group != NULL) {
        assert(list_is_empty(&group->members));
        forget(machine, group);
    }
    arena_init(&arena, SIZE_MAX);
    bool is_valid = mqtt_data_decode(&mqtt_group_type, value, &arena, &state);
    if (is_valid) {
        group = add(machine, name);
        for (int32_t i = 0; i < state.positions_count; i++) {
            *position_of(&group->state, state.positions[i].topic_id, state.positions[i].partition) =
                state.positions[i];
        }
        for (int32_t i = 0; i < state.entries_count; i++) {
            add_entry(&group->state, state.entries[i]);
        }
    }
    arena_free(&arena);
    return is_valid || value.data == NULL;
}

void mqtt_groups_flush(struct mqtt_machine *machine)
{
    for (struct list_link *link; (link = list_pop_front(&machine->dirty_groups)) != NULL;) {
        struct shared_group *group = container_of(link, struct shared_group, dirty);
        assert(!list_is_empty(&group->members));
        mqtt_emit(machine, KEY_GROUP, stored_view(group->name),
                  mqtt_data_encode(&mqtt_group_type, &group->state, &machine->scratch));
    }
    machine->dirty_bytes = 0;
}

void mqtt_groups_free(struct mqtt_machine *machine)
{
    while (machine->groups != NULL) {
        assert(machine->groups->hh.prev == NULL);
        forget(machine, machine->groups);
    }
}
