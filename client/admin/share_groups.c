/* ShareGroupDescribe, and the requests that describe, alter and delete share group offsets. */
#include "client/admin/share_groups.h"

#include <assert.h>

#include "messages/alter_share_group_offsets.h"
#include "messages/delete_share_group_offsets.h"
#include "messages/describe_share_group_offsets.h"
#include "messages/share_group_describe.h"

static void take_group(struct arena *arena,
                       const struct share_group_describe_response_described_group *described,
                       struct group_description *group)
{
    group->type = GROUP_TYPE_SHARE;
    group->state = text_of(arena, described->group_state);
    group->assignor = text_of(arena, described->assignor_name);
    group->epoch = described->group_epoch;
    group->assignment_epoch = described->assignment_epoch;
    EACH_FIELD(found, described->members) {
        struct group_member *member = ARRAY_PUSH(arena, group->members);
        *member = (struct group_member){.id = text_of(arena, found->member_id),
                                        .instance_id = "",
                                        .client_id = text_of(arena, found->client_id),
                                        .host = text_of(arena, found->client_host),
                                        .epoch = found->member_epoch,
                                        .protocol = -1};
        EACH_FIELD(topic, found->assignment.topic_partitions) {
            admin_add_partitions(arena, topic->topic_name, INTS_OF(topic->partitions),
                                 &member->assignment);
        }
        admin_sort_unique(&member->assignment);
    }
    ARRAY_SORT(group->members, array_compare_names);
}

struct group_description *admin_describe_share_groups(struct client *client, struct arena *arena,
                                                      struct strings ids)
{
    const struct share_group_describe_request request = {text_views(arena, ids), ids.count};
    const struct list_result *results =
        admin_call_list(client, arena, TO_COORDINATOR(NULL),
                        (struct channel_request){API_SHARE_GROUP_DESCRIBE, &request});
    struct group_description *groups = ARRAY_NEW(arena, ids.count, struct group_description);
    for (int32_t i = 0; i < ids.count; i++) {
        groups[i] = admin_begin_description(ids.items[i], &results[i]);
        if (results[i].item != NULL) {
            take_group(arena, results[i].item, &groups[i]);
        }
    }
    return groups;
}

static void take_offsets(
    struct arena *arena,
    const struct describe_share_group_offsets_response_describe_share_group_offsets_response_group
        *group,
    struct share_offsets *offsets)
{
    EACH_FIELD(topic, group->topics) {
        const char *name = text_of(arena, topic->topic_name);
        EACH_FIELD(found, topic->partitions) {
            struct share_offset *offset = ARRAY_PUSH(arena, *offsets);
            *offset = (struct share_offset){
                {name, found->partition_index}, -1, -1, -1, found->error_code};
            if (found->error_code == KAFKA_NONE && found->start_offset >= 0) {
                offset->start = found->start_offset;
                offset->leader_epoch = found->leader_epoch;
                offset->lag = found->lag;
                SHARE_OUTCOMES_COPY(offset->outcomes, found->outcomes);
            }
        }
    }
    ARRAY_SORT(*offsets, admin_compare_partitions);
}

struct share_offsets *admin_list_share_offsets(struct client *client, struct arena *arena,
                                               struct strings groups)
{
    struct describe_share_group_offsets_request request = {0};
    EACH(group, groups) {
        *ADMIN_PUSH(arena, request.groups) =
            (struct
             describe_share_group_offsets_request_describe_share_group_offsets_request_group){
                view_text(*group), NULL, -1};
    }
    const struct list_result *results =
        admin_call_list(client, arena, TO_COORDINATOR(NULL),
                        (struct channel_request){API_DESCRIBE_SHARE_GROUP_OFFSETS, &request});
    struct share_offsets *offsets = ARRAY_NEW(arena, groups.count, struct share_offsets);
    for (int32_t i = 0; i < groups.count; i++) {
        offsets[i].failure = results[i].failure;
        if (results[i].item != NULL) {
            take_offsets(arena, results[i].item, &offsets[i]);
        }
    }
    return offsets;
}

bool admin_share_offsets(struct client *client, struct arena *arena, const char *group,
                         struct share_offsets *offsets)
{
    *offsets = *admin_list_share_offsets(client, arena, (struct strings){&group, 1});
    return client_check_failure(client, offsets->failure);
}

bool admin_share_start_offsets(struct client *client, struct arena *arena, const char *group,
                               struct partition_offsets *offsets)
{
    struct share_offsets found;
    if (!admin_share_offsets(client, arena, group, &found)) {
        return false;
    }
    *offsets = (struct partition_offsets){0};
    EACH(offset, found) {
        assert(offset->start >= -1);
        *ARRAY_PUSH(arena, *offsets) =
            (struct partition_offset){offset->key, offset->start, offset->leader_epoch};
    }
    return true;
}

bool admin_alter_share_offsets(struct client *client, struct arena *arena, const char *group,
                               struct reset_plan plan)
{
    assert(group != NULL);
    struct alter_share_group_offsets_request request = {view_text(group)};
    struct alter_share_group_offsets_response response;
    EACH(step, plan) {
        struct alter_share_group_offsets_request_alter_share_group_offsets_request_topic *topic =
            REQUEST_TOPIC(arena, request.topics, topic_name, step->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct alter_share_group_offsets_request_alter_share_group_offsets_request_partition){
                step->key.partition, step->offset};
    }
    if (plan.count == 0) {
        return true;
    }
    if (!client_request(client, TO_COORDINATOR(group), API_ALTER_SHARE_GROUP_OFFSETS, &request,
                        arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    EACH_FIELD(topic, response.responses) {
        EACH_FIELD(result, topic->partitions) {
            if (!client_check(client, result->error_code, result->error_message)) {
                return false;
            }
        }
    }
    return true;
}

bool admin_delete_share_offsets(struct client *client, struct arena *arena, const char *group,
                                struct strings topics, struct partition_results *results)
{
    assert(group != NULL);
    struct delete_share_group_offsets_request request = {view_text(group)};
    struct delete_share_group_offsets_response response;
    EACH(topic, topics) {
        ADMIN_PUSH(arena, request.topics)->topic_name = view_text(*topic);
    }
    if (!client_request(client, TO_COORDINATOR(group), API_DELETE_SHARE_GROUP_OFFSETS, &request,
                        arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    *results = (struct partition_results){0};
    EACH_FIELD(result, response.responses) {
        admin_add_result(arena, results, result->topic_name, -1, result->error_code,
                         result->error_message);
    }
    ARRAY_SORT(*results, admin_compare_partitions);
    return true;
}
