/* Every heartbeat has all fields, so a lost response needs no special handling. */
#include "client/records/group_heartbeat.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "io/random.h"
#include "messages/consumer_group_heartbeat.h"

enum { JOIN_EPOCH = 0, LEAVE_EPOCH = -1, STATIC_LEAVE_EPOCH = -2 };

/* Partitions by topic id, with sorted indexes. */
struct partition_set {
    struct arena arena;
    struct consumer_group_heartbeat_request_topic_partitions *items;
    int32_t count;
};

struct group_heartbeat {
    struct partition_set target;
    struct partition_set offered; /* the part of the target whose topics have names */
    struct partition_set owned;
};

static void clear(struct partition_set *set)
{
    arena_free(&set->arena);
    *set = (struct partition_set){0};
    array_arena_init(&set->arena);
}

static void add(struct partition_set *set, struct uuid topic_id, struct ints partitions)
{
    struct ints copy = {0};
    EACH(partition, partitions) {
        ints_add(&set->arena, &copy, *partition);
    }
    ints_sort_unique(&copy);
    if (copy.count > 0) {
        *ARRAY_PUSH(&set->arena, *set) = (struct consumer_group_heartbeat_request_topic_partitions){
            topic_id, copy.items, copy.count};
    }
}

static bool is_same(const struct partition_set *a, const struct partition_set *b)
{
    int32_t same_count = 0;
    EACH(left, *a) {
        EACH(right, *b) {
            bool is_equal = uuid_equal(left->topic_id, right->topic_id) &&
                            left->partitions_count == right->partitions_count;
            for (int32_t i = 0; is_equal && i < left->partitions_count; i++) {
                is_equal = left->partitions[i] == right->partitions[i];
            }
            same_count += is_equal;
        }
    }
    return a->count == b->count && same_count >= a->count;
}

struct group_heartbeat *group_heartbeat_new(struct membership *membership)
{
    char id[UUID_TEXT_LENGTH + 1];
    assert(membership->member_id == NULL);
    uuid_text(random_uuid(), id);
    membership->member_id = memory_copy_text(id);
    struct group_heartbeat *state = memory_new_zero(1, sizeof *state);
    array_arena_init(&state->target.arena);
    array_arena_init(&state->offered.arena);
    array_arena_init(&state->owned.arena);
    return state;
}

static bool call(struct membership *membership, int32_t epoch, uint64_t deadline,
                 struct arena *arena, struct consumer_group_heartbeat_response *response)
{
    assert(epoch >= STATIC_LEAVE_EPOCH && membership->member_id != NULL);
    const struct consumer_settings *settings = membership->settings;
    const struct partition_set *owned = &membership->heartbeat->owned;
    const struct consumer_group_heartbeat_request request = {
        .group_id = view_text(settings->group_id),
        .member_id = view_text(membership->member_id),
        .member_epoch = epoch,
        .instance_id = view_text(settings->instance_id),
        .rebalance_timeout_ms = settings->rebalance_timeout_ms,
        .subscribed_topic_names = text_views(arena, membership->subscribed),
        .subscribed_topic_names_count = epoch < 0 ? -1 : membership->subscribed.count,
        .server_assignor = view_text(settings->remote_assignor),
        .topic_partitions = owned->items,
        .topic_partitions_count = epoch < 0 ? -1 : owned->count};
    const struct call heartbeat = {TO_COORDINATOR(settings->group_id),
                                   {API_CONSUMER_GROUP_HEARTBEAT, &request},
                                   response,
                                   arena};
    return client_call_once(membership->client, &heartbeat, deadline) &&
           client_check(membership->client, response->error_code, response->error_message);
}

bool group_heartbeat_send(struct membership *membership, uint64_t deadline)
{
    struct group_heartbeat *state = membership->heartbeat;
    struct consumer_group_heartbeat_response response;
    struct arena arena;
    array_arena_init(&arena);
    if (membership->generation < 0) {
        clear(&state->owned);
        clear(&state->target);
    }
    int32_t epoch = membership->generation < 0 ? JOIN_EPOCH : membership->generation;
    bool is_done = call(membership, epoch, deadline, &arena, &response);
    if (is_done) {
        membership->generation = response.member_epoch;
        membership->heartbeat_interval_ms =
            response.heartbeat_interval_ms > 0 ? response.heartbeat_interval_ms : 1;
    } else if (membership_is_rebalancing(membership)) {
        membership->generation = -1;
    }
    if (is_done && response.assignment != NULL) {
        clear(&state->target);
        EACH_FIELD(topic, response.assignment->topic_partitions) {
            add(&state->target, topic->topic_id, INTS_OF(topic->partitions));
        }
    }
    membership->needs_join |= membership->generation < 0 || !is_same(&state->target, &state->owned);
    arena_free(&arena);
    return is_done;
}

/* A topic that the metadata does not show yet is left out. The next heartbeat then finds that the
 * target differs from the owned partitions, and the lookup is repeated. */
bool group_heartbeat_target(struct membership *membership, struct strings topics, uint64_t deadline,
                            struct assignment *assignment)
{
    struct group_heartbeat *state = membership->heartbeat;
    struct topic_infos infos = {0};
    assert(assignment->count == 0);
    membership->subscribed = (struct strings){0};
    EACH(name, topics) {
        strings_add(&membership->arena, &membership->subscribed,
                    text_of(&membership->arena, view_text(*name)));
    }
    if (!group_heartbeat_send(membership, deadline) ||
        (topics.count > 0 && !client_fetch_topics_once(membership->client, &topics, deadline,
                                                       &membership->arena, &infos))) {
        return false;
    }
    clear(&state->offered);
    EACH(topic, state->target) {
        EACH(info, infos) {
            if (!uuid_equal(info->id, topic->topic_id)) {
                continue;
            }
            add(&state->offered, topic->topic_id, INTS_OF(topic->partitions));
            EACH_FIELD(partition, topic->partitions) {
                assignment_add(assignment, view_text(info->name), *partition);
            }
        }
    }
    assignment_sort(assignment);
    return true;
}

void group_heartbeat_own(struct membership *membership)
{
    assert(membership->heartbeat != NULL);
    struct group_heartbeat *state = membership->heartbeat;
    membership->must_report = !is_same(&state->owned, &state->offered);
    struct partition_set previous = state->owned;
    state->owned = state->offered;
    state->offered = previous;
}

void group_heartbeat_close(struct membership *membership, uint64_t deadline)
{
    struct group_heartbeat *state = membership->heartbeat;
    struct consumer_group_heartbeat_response response;
    if (membership->generation > JOIN_EPOCH) {
        /* If this fails, the coordinator removes the member when its session expires. */
        call(membership, membership->settings->instance_id ? STATIC_LEAVE_EPOCH : LEAVE_EPOCH,
             deadline, &membership->arena, &response);
    }
    arena_free(&state->target.arena);
    arena_free(&state->offered.arena);
    arena_free(&state->owned.arena);
    free(state);
}
