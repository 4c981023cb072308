/* ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
#include <assert.h>

#include "broker/coordinator/group/modern/consumer.h"
#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "messages/consumer_group_describe.h"
#include "messages/consumer_group_heartbeat.h"

#define DESCRIBED_GROUP consumer_group_describe_response_described_group

enum { MEMBER_TYPE_CLASSIC = 0, MEMBER_TYPE_CONSUMER = 1 };

static const char *invalid_join(const struct consumer_group_heartbeat_request *request)
{
    if (request->rebalance_timeout_ms == -1) {
        return "A member must give RebalanceTimeoutMs when it joins.";
    }
    if (request->topic_partitions_count != 0) {
        return "TopicPartitions must be an empty list when a member joins.";
    }
    bool subscribes =
        request->subscribed_topic_names_count >= 0 || request->subscribed_topic_regex.data != NULL;
    return subscribes ? NULL
                      : "A member must give SubscribedTopicNames or SubscribedTopicRegex when it "
                        "joins.";
}

static bool validate(struct heartbeat *heartbeat)
{
    struct modern_call *call = heartbeat->call;
    const struct consumer_group_heartbeat_request *request = call->request;
    if (!heartbeat_validate(heartbeat)) {
        return false;
    }
    const char *problem = heartbeat->epoch == EPOCH_JOIN ? invalid_join(request) : NULL;
    if (problem != NULL) {
        modern_fail(call, KAFKA_INVALID_REQUEST, "%s", problem);
        return false;
    }
    if (request->server_assignor.data != NULL &&
        !consumer_assignor_is_enabled(call->all, request->server_assignor)) {
        modern_fail(
            call, KAFKA_UNSUPPORTED_ASSIGNOR,
            "ServerAssignor %.*s is not one of group.consumer.assignors (%.*s).",
            VIEW_PRINT(request->server_assignor),
            VIEW_PRINT(modern_text(call->all, VIEW_EMPTY, CONFIG_GROUP_CONSUMER_ASSIGNORS)));
        return false;
    }
    return true;
}

/* Returns whether the subscription changed. A null field keeps its value. */
static bool update_member(const struct heartbeat *heartbeat)
{
    assert(heartbeat->member->group->type == &consumer_group_type);
    struct modern_call *call = heartbeat->call;
    const struct consumer_group_heartbeat_request *request = call->request;
    struct consumer_group_member_metadata_value value = heartbeat->member->metadata;
    value.instance_id = heartbeat_field(request->instance_id, value.instance_id);
    value.rack_id = heartbeat_field(request->rack_id, value.rack_id);
    value.server_assignor = heartbeat_field(request->server_assignor, value.server_assignor);
    value.subscribed_topic_regex =
        heartbeat_field(request->subscribed_topic_regex, value.subscribed_topic_regex);
    value.client_id = heartbeat_text(call->context.client_id);
    value.client_host = heartbeat_text(call->context.client_host);
    value.classic_member_metadata = NULL;
    if (request->rebalance_timeout_ms != -1) {
        value.rebalance_timeout_ms = request->rebalance_timeout_ms;
    }
    if (request->subscribed_topic_names_count >= 0) {
        value.subscribed_topic_names = request->subscribed_topic_names;
        value.subscribed_topic_names_count = request->subscribed_topic_names_count;
        names_sort(value.subscribed_topic_names, &value.subscribed_topic_names_count);
    }
    return modern_member_update(heartbeat->member, &consumer_group_member_metadata_value_type,
                                &value);
}

static void put_assignment(struct modern_call *call, const struct modern_member *member)
{
    struct consumer_group_heartbeat_response *response = call->response;
    int32_t count;
    struct consumer_group_heartbeat_response_assignment *out =
        modern_list_of(call, 1, NULL, sizeof *out, &count);
    const struct topic_run *runs = modern_runs(call, &member->assigned, &count);
    if (out == NULL) {
        return;
    }
    out->topic_partitions = modern_list_of(call, count, NULL, sizeof *out->topic_partitions,
                                           &out->topic_partitions_count);
    for (int32_t i = 0; i < out->topic_partitions_count; i++) {
        out->topic_partitions[i] = (struct consumer_group_heartbeat_response_topic_partitions){
            runs[i].topic, runs[i].partitions, runs[i].count};
    }
    response->assignment = out;
}

static void update(struct heartbeat *heartbeat, const struct pattern_match *match)
{
    assert(heartbeat->epoch >= EPOCH_JOIN);
    struct modern_call *call = heartbeat->call;
    const struct consumer_group_heartbeat_request *request = call->request;
    struct consumer_group_heartbeat_response *response = call->response;
    heartbeat_enter(heartbeat);
    struct modern_group *group = heartbeat->group;
    struct modern_member *member = heartbeat->member;
    bool is_resubscribed = update_member(heartbeat);
    if (match->is_done && pattern_update(group, member->metadata.subscribed_topic_regex, match)) {
        is_resubscribed = true;
    }
    heartbeat_refresh(group, is_resubscribed ? member : NULL,
                      heartbeat->has_joined ? "joined" : "subscribes to other topics");
    (void)heartbeat_assign(group);
    bool has_changed = heartbeat_reconcile(heartbeat, is_resubscribed);
    bool is_full = request->rebalance_timeout_ms != -1 && heartbeat->owned.is_given &&
                   (request->subscribed_topic_names_count >= 0 ||
                    request->subscribed_topic_regex.data != NULL);
    response->member_epoch = member->epoch;
    response->heartbeat_interval_ms = heartbeat_interval_ms(group, false);
    if (has_changed || is_full) {
        put_assignment(call, member);
    }
}

/* Matches the pattern that the member will have. */
static bool match_pattern(const struct heartbeat *heartbeat, struct pattern_match *match)
{
    struct modern_call *call = heartbeat->call;
    const struct consumer_group_heartbeat_request *request = call->request;
    struct view expression = request->subscribed_topic_regex;
    if (expression.data == NULL && heartbeat->member != NULL) {
        expression = heartbeat->member->metadata.subscribed_topic_regex;
    }
    return pattern_match(call, heartbeat->group, expression, match);
}

void consumer_heartbeat(struct modern_call *call)
{
    assert(call->api == API_CONSUMER_GROUP_HEARTBEAT);
    const struct consumer_group_heartbeat_request *request = call->request;
    struct consumer_group_heartbeat_response *response = call->response;
    struct heartbeat heartbeat = {call,
                                  &consumer_group_type,
                                  request->group_id,
                                  request->member_id,
                                  request->instance_id,
                                  request->rack_id,
                                  request->member_epoch};
    if (!validate(&heartbeat)) {
        return;
    }
    if (heartbeat.member_id.length == 0 && heartbeat.epoch == EPOCH_JOIN) {
        heartbeat.member_id = heartbeat_new_member_id(call);
    }
    if (!heartbeat_stays(&heartbeat, &response->member_id, &response->member_epoch)) {
        return;
    }
    if (request->topic_partitions_count >= 0) {
        modern_report_begin(heartbeat.member, &heartbeat.owned);
    }
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        modern_report(heartbeat.member, &heartbeat.owned, request->topic_partitions[i].topic_id,
                      request->topic_partitions[i].partitions,
                      request->topic_partitions[i].partitions_count);
    }
    struct pattern_match match;
    if (heartbeat_check_epoch(&heartbeat) && match_pattern(&heartbeat, &match)) {
        update(&heartbeat, &match);
        modern_respond(call, heartbeat.group);
    }
}

/* False if the client may not describe one of the topics. */
static bool describe_assignment(struct modern_call *call, const struct assignment *set,
                                struct consumer_group_describe_response_assignment *out)
{
    int32_t count;
    struct topic_run *runs;
    if (!modern_visible_runs(call, set, &runs, &count)) {
        return false;
    }
    out->topic_partitions = modern_list_of(call, count, NULL, sizeof *out->topic_partitions,
                                           &out->topic_partitions_count);
    for (int32_t i = 0; i < out->topic_partitions_count; i++) {
        out->topic_partitions[i] = (struct consumer_group_describe_response_topic_partitions){
            runs[i].topic, runs[i].name, runs[i].partitions, runs[i].count};
    }
    return true;
}

/* A member owns a partition until it reports the revocation. */
static bool describe_owned(struct modern_call *call, const struct modern_member *member,
                           struct consumer_group_describe_response_assignment *out)
{
    const struct assignment *parts[] = {&member->assigned, &member->revoking};
    struct assignment owned = {0};
    for (size_t p = 0; p < sizeof parts / sizeof parts[0]; p++) {
        for (size_t i = 0; i < parts[p]->count; i++) {
            const struct assigned *item = &parts[p]->items[i];
            assigned_add(&owned, item->topic, item->partition, item->epoch);
        }
    }
    assigned_sort(&owned);
    assert(owned.count >= member->assigned.count);
    bool is_allowed = describe_assignment(call, &owned, out);
    assigned_free(&owned);
    return is_allowed;
}

static bool describe_member(struct modern_call *call, const struct modern_member *member,
                            struct consumer_group_describe_response_member *out)
{
    const struct consumer_group_member_metadata_value *own = &member->metadata;
    out->member_id = modern_copy(call, member->id);
    out->instance_id = modern_copy(call, own->instance_id);
    out->rack_id = modern_copy(call, own->rack_id);
    out->member_epoch = member->epoch;
    out->client_id = modern_copy(call, own->client_id);
    out->client_host = modern_copy(call, own->client_host);
    out->subscribed_topic_names =
        modern_copy_texts(call, own->subscribed_topic_names, own->subscribed_topic_names_count,
                          &out->subscribed_topic_names_count);
    out->subscribed_topic_regex = modern_copy(call, own->subscribed_topic_regex);
    out->member_type = modern_is_classic(member) ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER;
    return describe_owned(call, member, &out->assignment) &&
           describe_assignment(call, &member->target, &out->target_assignment);
}

static void describe_group(struct modern_call *call, struct view id, struct DESCRIBED_GROUP *out)
{
    const struct modern_group *group = modern_find_described(call, &consumer_group_type, id,
                                                             &out->error_code, &out->error_message);
    out->group_id = id;
    if (group == NULL) {
        return;
    }
    out->group_state = view_text(modern_state_name(group));
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = view_text(consumer_assignor_of(group));
    out->members = modern_list_of(call, (int64_t)modern_member_count(group),
                                  &consumer_group_describe_response_member_default,
                                  sizeof *out->members, &out->members_count);
    const struct modern_member *member = group->members;
    for (int32_t i = 0; i < out->members_count; i++, member = member->hh.next) {
        assert(member != NULL);
        if (!describe_member(call, member, &out->members[i])) {
            *out = consumer_group_describe_response_described_group_default;
            out->group_id = id;
            out->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
            out->error_message = VIEW_LITERAL(MODERN_HIDDEN_TOPICS);
        }
    }
}

void consumer_describe(struct modern_call *call)
{
    assert(call->api == API_CONSUMER_GROUP_DESCRIBE);
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response *response = call->response;
    response->groups = modern_list_of(call, request->group_ids_count,
                                      &consumer_group_describe_response_described_group_default,
                                      sizeof *response->groups, &response->groups_count);
    for (int32_t i = 0; i < response->groups_count; i++) {
        describe_group(call, request->group_ids[i], &response->groups[i]);
    }
    modern_respond(call, NULL);
}
