/* ShareGroupHeartbeat and ShareGroupDescribe. */
#include <assert.h>

#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "broker/coordinator/group/share/state.h"
#include "messages/share_group_describe.h"
#include "messages/share_group_heartbeat.h"

#define DESCRIBED_GROUP share_group_describe_response_described_group

enum { MEMBER_ID_MAX_BYTES = 36 };

static bool validate(struct heartbeat *heartbeat)
{
    const struct share_group_heartbeat_request *request = heartbeat->call->request;
    const char *problem = NULL;
    if (request->member_id.length > MEMBER_ID_MAX_BYTES) {
        problem = "MemberId is longer than 36 bytes.";
    } else if (heartbeat->epoch == EPOCH_JOIN && request->subscribed_topic_names_count <= 0) {
        problem = "A member must give SubscribedTopicNames when it joins.";
    }
    if (problem != NULL) {
        modern_fail(heartbeat->call, KAFKA_INVALID_REQUEST, "%s", problem);
    }
    return problem == NULL && heartbeat_validate(heartbeat);
}

/* Returns whether the subscription changed. */
static bool update_member(const struct heartbeat *heartbeat)
{
    struct modern_call *call = heartbeat->call;
    const struct share_group_heartbeat_request *request = call->request;
    const struct consumer_group_member_metadata_value *old = &heartbeat->member->metadata;
    struct share_group_member_metadata_value value = {
        .rack_id = request->rack_id.data != NULL ? request->rack_id : old->rack_id,
        .client_id = heartbeat_text(call->context.client_id),
        .client_host = heartbeat_text(call->context.client_host),
        .subscribed_topic_names = old->subscribed_topic_names,
        .subscribed_topic_names_count = old->subscribed_topic_names_count};
    if (request->subscribed_topic_names_count >= 0) {
        value.subscribed_topic_names = request->subscribed_topic_names;
        value.subscribed_topic_names_count = request->subscribed_topic_names_count;
        names_sort(value.subscribed_topic_names, &value.subscribed_topic_names_count);
    }
    return modern_member_update(heartbeat->member, &share_group_member_metadata_value_type, &value);
}

static void put_assignment(struct modern_call *call, const struct modern_member *member)
{
    struct share_group_heartbeat_response *response = call->response;
    int32_t count;
    struct share_group_heartbeat_response_assignment *out =
        modern_list_of(call, 1, NULL, sizeof *out, &count);
    const struct topic_run *runs = modern_runs(call, &member->assigned, &count);
    if (out == NULL) {
        return;
    }
    out->topic_partitions = modern_list_of(call, count, NULL, sizeof *out->topic_partitions,
                                           &out->topic_partitions_count);
    for (int32_t i = 0; i < out->topic_partitions_count; i++) {
        out->topic_partitions[i] = (struct share_group_heartbeat_response_topic_partitions){
            runs[i].topic, runs[i].partitions, runs[i].count};
    }
    response->assignment = out;
}

/* Notes the partitions that lack state; share_state_committed then asks for it. */
static void scan(struct modern_group *group)
{
    assert(group->members != NULL);
    struct share_state *share = group->share;
    if (share->needs_scan && group->ticket == 0 && modern_now(group) >= share->next_scan_ms) {
        share->needs_scan = false;
        share->needs_call = share_state_scan(group);
        if (modern_is_committed(group)) {
            share_state_committed(group);
        }
    }
}

void share_heartbeat(struct modern_call *call)
{
    assert(call->api == API_SHARE_GROUP_HEARTBEAT);
    const struct share_group_heartbeat_request *request = call->request;
    struct share_group_heartbeat_response *response = call->response;
    struct heartbeat heartbeat = {
        call,      &share_group_type, request->group_id,    request->member_id,
        VIEW_NULL, request->rack_id,  request->member_epoch};
    if (!validate(&heartbeat) ||
        !heartbeat_stays(&heartbeat, &response->member_id, &response->member_epoch) ||
        !heartbeat_check_epoch(&heartbeat)) {
        return;
    }
    heartbeat_enter(&heartbeat);
    struct modern_group *group = heartbeat.group;
    bool has_missed_response = heartbeat.epoch != heartbeat.member->epoch;
    bool is_resubscribed = update_member(&heartbeat);
    heartbeat_refresh(group, is_resubscribed ? heartbeat.member : NULL,
                      heartbeat.has_joined ? "joined" : "subscribes to other topics");
    (void)heartbeat_assign(group);
    if (heartbeat_reconcile(&heartbeat, is_resubscribed) || has_missed_response ||
        request->subscribed_topic_names_count >= 0) {
        put_assignment(call, heartbeat.member);
    }
    scan(group);
    response->member_epoch = heartbeat.member->epoch;
    response->heartbeat_interval_ms = heartbeat_interval_ms(
        group, group->ticket != 0 || group->share->needs_call || group->share->needs_scan);
    modern_respond(call, group);
}

/* False if the client may not describe one of the member's topics. */
static bool describe_member(struct modern_call *call, const struct modern_member *member,
                            struct share_group_describe_response_member *out)
{
    const struct consumer_group_member_metadata_value *own = &member->metadata;
    struct share_group_describe_response_assignment *assignment = &out->assignment;
    out->member_id = modern_copy(call, member->id);
    out->rack_id = modern_copy(call, own->rack_id);
    out->member_epoch = member->epoch;
    out->client_id = modern_copy(call, own->client_id);
    out->client_host = modern_copy(call, own->client_host);
    out->subscribed_topic_names =
        modern_copy_texts(call, own->subscribed_topic_names, own->subscribed_topic_names_count,
                          &out->subscribed_topic_names_count);
    int32_t count;
    struct topic_run *runs;
    if (!modern_visible_runs(call, &member->assigned, &runs, &count)) {
        return false;
    }
    assignment->topic_partitions =
        modern_list_of(call, count, NULL, sizeof *assignment->topic_partitions,
                       &assignment->topic_partitions_count);
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        assignment->topic_partitions[i] = (struct share_group_describe_response_topic_partitions){
            runs[i].topic, runs[i].name, runs[i].partitions, runs[i].count};
    }
    return true;
}

static void describe_group(struct modern_call *call, struct view id, struct DESCRIBED_GROUP *out)
{
    const struct modern_group *group =
        modern_find_described(call, &share_group_type, id, &out->error_code, &out->error_message);
    out->group_id = id;
    if (group == NULL) {
        return;
    }
    out->group_state = view_text(modern_state_name(group));
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = VIEW_LITERAL("simple");
    out->members = modern_list_of(call, (int64_t)modern_member_count(group),
                                  &share_group_describe_response_member_default,
                                  sizeof *out->members, &out->members_count);
    const struct modern_member *member = group->members;
    for (int32_t i = 0; i < out->members_count; i++, member = member->hh.next) {
        assert(member != NULL);
        if (!describe_member(call, member, &out->members[i])) {
            *out = share_group_describe_response_described_group_default;
            out->group_id = id;
            out->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
            out->error_message = VIEW_LITERAL(MODERN_HIDDEN_TOPICS);
        }
    }
}

void share_describe(struct modern_call *call)
{
    assert(call->api == API_SHARE_GROUP_DESCRIBE);
    const struct share_group_describe_request *request = call->request;
    struct share_group_describe_response *response = call->response;
    response->groups = modern_list_of(call, request->group_ids_count,
                                      &share_group_describe_response_described_group_default,
                                      sizeof *response->groups, &response->groups_count);
    for (int32_t i = 0; i < response->groups_count; i++) {
        describe_group(call, request->group_ids[i], &response->groups[i]);
    }
    modern_respond(call, NULL);
}
