/* A conversion is one batch with the tombstones of the old form and the records of the new one. An
 * upgrade takes effect at once. After a downgrade, requests wait until the batch is committed, and
 * the classic group is then loaded from its record. A record without a leader makes it rebalance,
 * also after a failover. */
#include "broker/coordinator/group/modern/migration.h"

#include <assert.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/heartbeat.h"
#include "protocol/codec.h"

enum { EMBEDDED_LIMIT_BYTES = 64 * 1024 * 1024 };

static bool policy_is(const struct modern_groups *all, const char *name)
{
    struct view policy = modern_text(all, VIEW_EMPTY, CONFIG_GROUP_CONSUMER_MIGRATION_POLICY);
    return policy.length == view_text(name).length &&
           strncasecmp((const char *)policy.data, name, policy.length) == 0;
}

bool migration_is_disabled(const struct modern_groups *all)
{
    return policy_is(all, "disabled");
}

static int16_t embedded_version(const struct message_type *type, struct view bytes)
{
    int16_t version = bytes.length >= 2 ? (int16_t)load_be16(bytes.data) : -1;
    return version > type->last_version ? type->last_version : version;
}

/* A later version only adds fields at the end. */
static bool read_embedded(const struct message_type *type, struct view bytes, struct arena *arena,
                          void *message)
{
    int16_t version = embedded_version(type, bytes);
    if (version < 0) {
        return false;
    }
    struct view body = view_slice(bytes, 2, bytes.length - 2);
    return message_decode(type, version, &body, arena, message) == STATUS_OK;
}

bool migration_read_subscription(struct view bytes, struct arena *arena,
                                 struct consumer_protocol_subscription *subscription)
{
    return read_embedded(&consumer_protocol_subscription_type, bytes, arena, subscription);
}

void migration_write_assignment(const struct modern_member *member, struct buffer *bytes)
{
    assert(modern_is_classic(member));
    struct arena arena;
    arena_init_unbounded(&arena);
    int32_t count;
    const struct topic_run *runs = assigned_runs(&member->assigned, &arena, &count);
    struct consumer_protocol_assignment value = consumer_protocol_assignment_default;
    value.assigned_partitions =
        arena_take_unbounded(&arena, count, sizeof *value.assigned_partitions);
    for (int32_t i = 0; i < count; i++) {
        struct coordinator_topic topic;
        if (modern_topic_by_id(member->group->all, runs[i].topic, &topic)) {
            value.assigned_partitions[value.assigned_partitions_count++] =
                (struct consumer_protocol_assignment_topic_partition){
                    topic.name, runs[i].partitions, runs[i].count};
        }
    }
    int16_t version =
        embedded_version(&consumer_protocol_assignment_type,
                         member->metadata.classic_member_metadata->supported_protocols[0].metadata);
    version = version < 0 ? 0 : version;
    buffer_append_be16(bytes, (uint16_t)version);
    enum status status =
        message_encode_to(&consumer_protocol_assignment_type, version, &value, bytes);
    assert(status == STATUS_OK);
    arena_free(&arena);
}

/* Leaves an Empty classic group for the offsets, if there are any. */
static void retire_classic(struct modern_group *group, struct consumer_group *classic)
{
    assert(view_equal(classic->id, group->id));
    struct coordinator *coordinator = group->all->coordinator;
    for (struct consumer_member *member = consumer_group_first(classic); member != NULL;
         member = consumer_group_next(classic, member)) {
        coordinator_fail_join(coordinator, member, member->id, KAFKA_REBALANCE_IN_PROGRESS);
        coordinator_finish_sync(coordinator, member, KAFKA_REBALANCE_IN_PROGRESS);
    }
    coordinator_group_drop(coordinator, classic);
    coordinator_group_drop_if_void(coordinator, coordinator_group_make(coordinator, group->id));
    modern_save(group, group_metadata_key_type.id, VIEW_NULL, NULL, NULL);
}

struct modern_group *migration_create(struct modern_groups *all, const struct modern_type *type,
                                      struct view id)
{
    struct modern_group *group = modern_group_new(all, type, id);
    struct consumer_group *classic = coordinator_group(all->coordinator, id);
    if (classic != NULL) {
        assert(classic->member_count == 0);
        retire_classic(group, classic);
    }
    type->save_group(group);
    return group;
}

/* A classic member's subscription and assignment. */
struct embedded {
    struct consumer_protocol_subscription subscription;
    struct consumer_protocol_assignment assignment;
};

/* Null, or why the member cannot be converted. */
static const char *read_member(const struct consumer_member *member, struct arena *arena,
                               struct embedded *out)
{
    struct view metadata = consumer_member_metadata(member, member->group->protocol_name);
    if (metadata.length == 0 && member->protocol_count > 0) {
        metadata = member->protocols[0].metadata;
    }
    out->assignment = consumer_protocol_assignment_default;
    if (!migration_read_subscription(metadata, arena, &out->subscription) ||
        (member->assignment.length > 0 &&
         !read_embedded(&consumer_protocol_assignment_type, member->assignment, arena,
                        &out->assignment))) {
        return "a member's subscription or assignment is malformed";
    }
    return out->assignment.user_data.length > 0
               ? "its assignor keeps user data; switch to a standard assignor first"
               : NULL;
}

static void convert_metadata(struct modern_member *member, const struct consumer_member *old,
                             const struct consumer_protocol_subscription *subscription,
                             struct arena *arena)
{
    struct CLASSIC_METADATA classic = {
        old->session_timeout_ms,
        arena_take_unbounded(arena, (int64_t)old->protocol_count, sizeof(struct CLASSIC_PROTOCOL)),
        (int32_t)old->protocol_count};
    for (size_t i = 0; i < old->protocol_count; i++) {
        classic.supported_protocols[i] =
            (struct CLASSIC_PROTOCOL){old->protocols[i].name, old->protocols[i].metadata};
    }
    const struct consumer_group_member_metadata_value value = {
        .instance_id = old->instance_id,
        .rack_id = subscription->rack_id.length > 0 ? subscription->rack_id : VIEW_NULL,
        .client_id = old->client_id,
        .client_host = old->client_host,
        .subscribed_topic_names = subscription->topics,
        .subscribed_topic_names_count = subscription->topics_count,
        .subscribed_topic_regex = VIEW_EMPTY,
        .rebalance_timeout_ms = old->rebalance_timeout_ms,
        .classic_member_metadata = &classic};
    (void)modern_member_update(member, &consumer_group_member_metadata_value_type, &value);
}

static void convert_member(struct modern_group *group, const struct consumer_member *old,
                           const struct embedded *embedded)
{
    assert(modern_member(group, old->id) == NULL);
    struct arena arena;
    struct assignment target = {0};
    struct modern_member *member = modern_member_new(group, old->id);
    arena_init_unbounded(&arena);
    convert_metadata(member, old, &embedded->subscription, &arena);
    arena_free(&arena);
    modern_unclaim(member);
    member->epoch = old->group->generation;
    member->previous_epoch = member->epoch;
    /* While a classic group rebalances, a cooperative member owns partitions without having an
     * assignment. */
    for (int32_t i = 0; i < embedded->assignment.assigned_partitions_count +
                                embedded->subscription.owned_partitions_count;
         i++) {
        int32_t owned = i - embedded->assignment.assigned_partitions_count;
        struct coordinator_topic topic;
        struct consumer_protocol_assignment_topic_partition in;
        if (owned < 0) {
            in = embedded->assignment.assigned_partitions[i];
        } else {
            const struct consumer_protocol_subscription_topic_partition *at =
                &embedded->subscription.owned_partitions[owned];
            in = (struct consumer_protocol_assignment_topic_partition){at->topic, at->partitions,
                                                                       at->partitions_count};
        }
        if ((owned < 0 || old->assignment.length == 0) &&
            modern_topic(group->all, in.topic, &topic)) {
            const struct topic_run run = {topic.id, in.partitions, NULL, in.partitions_count};
            assigned_add_run(&member->assigned, &run, member->epoch);
            assigned_add_run(&target, &run, 0);
        }
    }
    assigned_sort(&member->assigned);
    modern_claim(member);
    modern_set_target(member, &target);
    group->type->save_current(member);
    modern_touch(member);
}

static const char *upgrade_obstacle(const struct modern_groups *all,
                                    const struct consumer_group *classic, struct arena *arena,
                                    struct embedded *members)
{
    if (!policy_is(all, "bidirectional") && !policy_is(all, "upgrade")) {
        return "group.consumer.migration.policy does not allow it";
    }
    if (!consumer_group_is_consumer(classic)) {
        return "its protocol type is not consumer";
    }
    const char *obstacle = NULL;
    for (const struct consumer_member *at = consumer_group_first(classic);
         at != NULL && obstacle == NULL; at = consumer_group_next(classic, at)) {
        obstacle = read_member(at, arena, members++);
    }
    return obstacle;
}

static struct modern_group *upgrade(struct modern_groups *all, struct consumer_group *classic,
                                    const struct embedded *members)
{
    struct modern_group *group = modern_group_new(all, &consumer_group_type, classic->id);
    group->epoch = classic->generation > EPOCH_FIRST ? classic->generation : EPOCH_FIRST;
    modern_set_assignment_epoch(group, group->epoch, 0);
    for (const struct consumer_member *at = consumer_group_first(classic); at != NULL;
         at = consumer_group_next(classic, at)) {
        convert_member(group, at, members++);
    }
    group->metadata_hash = (int64_t)group->type->refresh(group);
    group->type->save_group(group);
    log_event(LOG_EVENT_REBALANCE, "coordinator",
              "Converted classic group %.*s to a consumer group in epoch %d.",
              VIEW_PRINT(group->id), group->epoch);
    if (classic->state != GROUP_STABLE) {
        modern_bump_epoch(group, "its rebalance as a classic group was not complete", VIEW_NULL);
    }
    retire_classic(group, classic);
    return group;
}

struct modern_group *migration_upgrade(struct modern_call *call, struct consumer_group *classic,
                                       struct view instance_id)
{
    assert(classic->state != GROUP_EMPTY);
    struct arena arena;
    arena_init(&arena, EMBEDDED_LIMIT_BYTES);
    struct embedded *members = arena_take(&arena, classic->member_count + 1, sizeof *members);
    const char *obstacle = members == NULL ? "it has too many members"
                                           : upgrade_obstacle(call->all, classic, &arena, members);
    bool replaces =
        instance_id.data != NULL && consumer_group_static_member(classic, instance_id) != NULL;
    struct modern_group *group = NULL;
    if (obstacle != NULL) {
        modern_fail(call, KAFKA_GROUP_ID_NOT_FOUND,
                    "Classic group %.*s cannot become a consumer group: %s.",
                    VIEW_PRINT(classic->id), obstacle);
    } else if ((int64_t)classic->member_count + !replaces >
               modern_number(call->all, classic->id, CONFIG_GROUP_CONSUMER_MAX_SIZE)) {
        modern_fail(call, KAFKA_GROUP_MAX_SIZE_REACHED, "The group is full.");
    } else {
        group = upgrade(call->all, classic, members);
    }
    arena_free(&arena);
    return group;
}

static struct view metadata_for(const struct modern_member *member, struct view protocol)
{
    assert(modern_is_classic(member));
    const struct CLASSIC_METADATA *classic = member->metadata.classic_member_metadata;
    for (int32_t i = 0; i < classic->supported_protocols_count; i++) {
        if (view_equal(classic->supported_protocols[i].name, protocol)) {
            return classic->supported_protocols[i].metadata;
        }
    }
    return VIEW_NULL;
}

bool migration_all_support(const struct modern_group *group, struct view protocol)
{
    const struct modern_member *at = group->members;
    while (at != NULL && (!modern_is_classic(at) || metadata_for(at, protocol).data != NULL)) {
        at = at->hh.next;
    }
    return at == NULL;
}

struct view migration_common_protocol(const struct modern_group *group)
{
    const struct modern_member *first = group->members;
    while (first != NULL && !modern_is_classic(first)) {
        first = first->hh.next;
    }
    const struct CLASSIC_METADATA *classic =
        first != NULL ? first->metadata.classic_member_metadata : NULL;
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols_count; i++) {
        if (migration_all_support(group, classic->supported_protocols[i].name)) {
            return classic->supported_protocols[i].name;
        }
    }
    return VIEW_NULL;
}

bool migration_may_downgrade(const struct modern_group *group)
{
    size_t count = modern_member_count(group);
    return count > 0 && group->classic_count == count &&
           count <= (size_t)group->all->coordinator->config.group_max_size &&
           (policy_is(group->all, "bidirectional") || policy_is(group->all, "downgrade")) &&
           migration_common_protocol(group).data != NULL;
}

void migration_downgrade(struct modern_group *group, bool needs_rebalance)
{
    struct arena arena;
    struct buffer bytes = {0};
    arena_init_unbounded(&arena);
    assert(migration_may_downgrade(group));
    struct group_metadata_value value = {
        .protocol_type = VIEW_LITERAL("consumer"),
        .generation = group->assignment_epoch,
        .protocol = migration_common_protocol(group),
        .leader = needs_rebalance ? VIEW_NULL : group->members->id,
        .current_state_timestamp = modern_now(group),
        .members =
            arena_take_unbounded(&arena, (int64_t)group->classic_count, sizeof *value.members),
    };
    for (const struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        bytes.length = 0;
        migration_write_assignment(at, &bytes);
        value.members[value.members_count++] = (struct group_metadata_value_member_metadata){
            .member_id = at->id,
            .group_instance_id = at->metadata.instance_id,
            .client_id = at->metadata.client_id,
            .client_host = at->metadata.client_host,
            .rebalance_timeout = at->metadata.rebalance_timeout_ms,
            .session_timeout = at->metadata.classic_member_metadata->session_timeout_ms,
            .subscription = metadata_for(at, value.protocol),
            .assignment = arena_copy(&arena, buffer_view(&bytes))};
    }
    bytes.length = 0;
    coordinator_write_group_value(&bytes, &value);
    log_event(LOG_EVENT_REBALANCE, "coordinator",
              "Converted consumer group %.*s to a classic group in generation %d.",
              VIEW_PRINT(group->id), value.generation);
    modern_end(group);
    modern_save_encoded(group, group_metadata_key_type.id, VIEW_NULL, buffer_view(&bytes));
    buffer_free(&bytes);
    arena_free(&arena);
}

void migration_finish(struct modern_group *group)
{
    struct coordinator *coordinator = group->all->coordinator;
    struct view id = coordinator_text_copy(group->id);
    assert(group->is_ending && modern_is_committed(group));
    modern_group_free(group);
    const struct stored_group *stored = offset_store_group(&coordinator->store, id);
    if (stored != NULL && stored->value.data != NULL) {
        struct consumer_group *classic = coordinator_group(coordinator, id);
        if (classic != NULL) {
            coordinator_group_drop(coordinator, classic);
        }
        (void)coordinator_group_revive(coordinator, id);
    }
    coordinator_text_free(&id);
}
