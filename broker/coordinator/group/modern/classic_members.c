/* Members of a consumer group that use the classic protocol. JoinGroup is their heartbeat with
 * owned partitions, the generation is their member epoch, SyncGroup returns their assignment, and a
 * Heartbeat asks them to rejoin when they have a step to take. */
#include <assert.h>

#include "broker/coordinator/group/modern/consumer.h"
#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/modern/migration.h"
#include "messages/heartbeat.h"
#include "messages/leave_group.h"
#include "messages/sync_group.h"

enum { MEMBER_ID_REQUIRED_VERSION = 4, REBALANCE_TIMEOUT_VERSION = 1, LEAVE_BATCH_VERSION = 3 };

static bool may_join(const struct modern_call *call, const struct modern_group *group)
{
    const struct join_group_request *request = call->request;
    bool is_supported = false;
    for (int32_t i = 0; i < request->protocols_count && !is_supported; i++) {
        is_supported = migration_all_support(group, request->protocols[i].name);
    }
    return group->type == &consumer_group_type && !migration_is_disabled(call->all) &&
           is_supported && view_is(request->protocol_type, "consumer");
}

/* Returns whether the subscription changed. */
static bool update_member(const struct heartbeat *heartbeat,
                          const struct consumer_protocol_subscription *subscription)
{
    assert(heartbeat->member != NULL);
    struct modern_call *call = heartbeat->call;
    const struct join_group_request *request = call->request;
    struct consumer_group_member_metadata_value value = heartbeat->member->metadata;
    struct arena arena;
    arena_init_unbounded(&arena);
    struct CLASSIC_METADATA classic = {
        request->session_timeout_ms,
        arena_take_unbounded(&arena, request->protocols_count, sizeof(struct CLASSIC_PROTOCOL)),
        request->protocols_count};
    for (int32_t i = 0; i < request->protocols_count; i++) {
        classic.supported_protocols[i] =
            (struct CLASSIC_PROTOCOL){request->protocols[i].name, request->protocols[i].metadata};
    }
    value.instance_id = heartbeat->instance_id.data ? heartbeat->instance_id : value.instance_id;
    value.rack_id = subscription->rack_id.length > 0 ? subscription->rack_id : value.rack_id;
    value.client_id = heartbeat_text(call->context.client_id);
    value.client_host = heartbeat_text(call->context.client_host);
    value.subscribed_topic_names = subscription->topics;
    value.subscribed_topic_names_count = subscription->topics_count;
    value.subscribed_topic_regex = VIEW_EMPTY;
    value.rebalance_timeout_ms = call->context.version < REBALANCE_TIMEOUT_VERSION
                                     ? request->session_timeout_ms
                                     : request->rebalance_timeout_ms;
    value.classic_member_metadata = &classic;
    bool has_changed =
        modern_member_update(heartbeat->member, &consumer_group_member_metadata_value_type, &value);
    arena_free(&arena);
    return has_changed;
}

static void join(struct heartbeat *heartbeat,
                 const struct consumer_protocol_subscription *subscription)
{
    assert(heartbeat->group != NULL && heartbeat->is_classic);
    struct modern_call *call = heartbeat->call;
    const struct join_group_request *request = call->request;
    struct join_group_response *response = call->response;
    struct modern_group *group = heartbeat->group;
    if (heartbeat->epoch == EPOCH_JOIN) {
        heartbeat_enter(heartbeat);
    }
    struct modern_member *member = heartbeat->member;
    bool is_resubscribed = update_member(heartbeat, subscription);
    modern_report_begin(member, &heartbeat->owned);
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        const struct consumer_protocol_subscription_topic_partition *in =
            &subscription->owned_partitions[i];
        struct coordinator_topic topic;
        if (modern_topic(call->all, in->topic, &topic)) {
            modern_report(member, &heartbeat->owned, topic.id, in->partitions,
                          in->partitions_count);
        }
    }
    heartbeat_refresh(group, is_resubscribed ? member : NULL,
                      heartbeat->has_joined ? "joined" : "subscribes to other topics");
    (void)heartbeat_assign(group);
    (void)heartbeat_reconcile(heartbeat, is_resubscribed);
    modern_await(member);
    response->member_id = heartbeat->member_id;
    response->generation_id = member->epoch;
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocols[0].name;
    if (migration_may_downgrade(group)) {
        response->protocol_name = modern_copy(call, migration_common_protocol(group));
        migration_downgrade(group, !modern_is_stable(group));
    }
    modern_respond(call, group);
}

void classic_member_join(struct modern_call *call, struct modern_group *group)
{
    const struct join_group_request *request = call->request;
    struct join_group_response *response = call->response;
    struct consumer_protocol_subscription subscription;
    if (!may_join(call, group)) {
        coordinator_refuse(call->api, call->context.version, request,
                           KAFKA_INCONSISTENT_GROUP_PROTOCOL, call->context.arena, response);
        response->member_id = VIEW_EMPTY; /* as in Kafka; a classic group returns the id */
        modern_respond(call, NULL);
        return;
    }
    bool is_new = request->member_id.length == 0;
    bool is_static = request->group_instance_id.data != NULL;
    struct heartbeat heartbeat = {
        .call = call,
        .type = &consumer_group_type,
        .group_id = group->id,
        .member_id = is_new ? heartbeat_new_member_id(call) : request->member_id,
        .instance_id = request->group_instance_id,
        .epoch = is_static && !is_new ? EPOCH_FIRST : EPOCH_JOIN, /* only the first is checked */
        .is_classic = true};
    if (!heartbeat_fits(call) || !heartbeat_find(&heartbeat)) {
        return;
    }
    if (is_new && !is_static && call->context.version >= MEMBER_ID_REQUIRED_VERSION) {
        coordinator_refuse(call->api, call->context.version, request, KAFKA_MEMBER_ID_REQUIRED,
                           call->context.arena, response);
        response->member_id = heartbeat.member_id;
        modern_respond(call, NULL);
    } else if (migration_read_subscription(request->protocols[0].metadata, call->context.arena,
                                           &subscription)) {
        join(&heartbeat, &subscription);
    } else {
        modern_fail(call, KAFKA_INCONSISTENT_GROUP_PROTOCOL, NULL);
    }
}

static enum kafka_error find_member(const struct modern_group *group, struct view id,
                                    struct view instance_id, struct modern_member **member)
{
    *member = instance_id.data != NULL ? modern_static_member(group, instance_id)
                                       : modern_member(group, id);
    if (*member == NULL || group->type != &consumer_group_type) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    return view_equal((*member)->id, id) ? KAFKA_NONE : KAFKA_FENCED_INSTANCE_ID;
}

/* Null: the call has failed. */
static struct modern_member *require_member(struct modern_call *call,
                                            const struct modern_group *group, struct view id,
                                            struct view instance_id, int32_t generation)
{
    struct modern_member *member;
    enum kafka_error error = find_member(group, id, instance_id, &member);
    if (error == KAFKA_NONE && !modern_is_classic(member)) {
        error = KAFKA_UNKNOWN_MEMBER_ID;
    } else if (error == KAFKA_NONE && member->epoch != generation) {
        error = KAFKA_ILLEGAL_GENERATION;
    }
    if (error != KAFKA_NONE) {
        modern_fail(call, error, NULL);
        return NULL;
    }
    return member;
}

static void expect_join(struct modern_member *member)
{
    assert(modern_is_classic(member));
    if (!coordinator_timer_runs(&member->revocation)) {
        modern_await(member);
    }
}

static bool differs(struct view given, struct view actual)
{
    return given.data != NULL && !view_equal(given, actual);
}

void classic_member_sync(struct modern_call *call, struct modern_group *group)
{
    assert(!group->is_ending);
    const struct sync_group_request *request = call->request;
    struct sync_group_response *response = call->response;
    struct modern_member *member = require_member(
        call, group, request->member_id, request->group_instance_id, request->generation_id);
    if (member == NULL) {
        return;
    }
    if (differs(request->protocol_type, VIEW_LITERAL("consumer")) ||
        differs(request->protocol_name,
                member->metadata.classic_member_metadata->supported_protocols[0].name)) {
        modern_fail(call, KAFKA_INCONSISTENT_GROUP_PROTOCOL, NULL);
        return;
    }
    if (member->epoch < group->assignment_epoch && member->state != MEMBER_UNREVOKED) {
        expect_join(member);
        modern_fail(call, KAFKA_REBALANCE_IN_PROGRESS, NULL);
        return;
    }
    struct buffer assignment = {0};
    migration_write_assignment(member, &assignment);
    response->assignment = modern_copy(call, buffer_view(&assignment));
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocol_name;
    buffer_free(&assignment);
    coordinator_timer_stop(&call->all->timers, &member->revocation);
    modern_touch(member);
    modern_respond(call, group);
}

void classic_member_heartbeat(struct modern_call *call, struct modern_group *group)
{
    assert(!group->is_ending);
    const struct heartbeat_request *request = call->request;
    struct heartbeat_response *response = call->response;
    struct modern_member *member = require_member(
        call, group, request->member_id, request->group_instance_id, request->generation_id);
    if (member == NULL) {
        return;
    }
    heartbeat_refresh(group, NULL, NULL);
    (void)heartbeat_assign(group);
    modern_touch(member);
    if (member->epoch < group->assignment_epoch || member->state == MEMBER_UNREVOKED ||
        (member->state == MEMBER_UNRELEASED && !modern_waits_for_release(member))) {
        response->error_code = KAFKA_REBALANCE_IN_PROGRESS;
        expect_join(member);
    }
    modern_respond(call, group);
}

/* An administrator removes a static member by its instance id alone. */
static enum kafka_error leave(struct modern_group *group, struct view id, struct view instance_id)
{
    struct modern_member *member;
    enum kafka_error error = find_member(group, id, instance_id, &member);
    if (error == KAFKA_NONE || (error == KAFKA_FENCED_INSTANCE_ID && id.length == 0)) {
        modern_remove(member);
        return KAFKA_NONE;
    }
    return error;
}

void classic_member_leave(struct modern_call *call, struct modern_group *group)
{
    assert(!group->is_ending);
    const struct leave_group_request *request = call->request;
    struct leave_group_response *response = call->response;
    size_t before = modern_member_count(group);
    if (call->context.version < LEAVE_BATCH_VERSION) {
        response->error_code = (int16_t)leave(group, request->member_id, VIEW_NULL);
    }
    response->members = modern_list_of(call, request->members_count, NULL,
                                       sizeof *response->members, &response->members_count);
    for (int32_t i = 0; i < response->members_count; i++) {
        const struct leave_group_request_member_identity *in = &request->members[i];
        response->members[i] = (struct leave_group_response_member_response){
            in->member_id, in->group_instance_id,
            (int16_t)leave(group, in->member_id, in->group_instance_id)};
    }
    assert(modern_member_count(group) <= before);
    if (modern_member_count(group) < before) {
        modern_members_left(group, "a member left", VIEW_NULL);
    }
    modern_respond(call, group);
}
