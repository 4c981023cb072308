/* Requests that concern several groups: OffsetFetch, DeleteGroups, ListGroups, the describes. Each
 * group is a part of its own with its own small request and memory, asked on the shard of its
 * coordinator; the parts' answers are put together at home. */
#include <assert.h>
#include <string.h>

#include "broker/node.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "broker/api/groups/group_call.h"
#include "broker/api/groups/handlers.h"
#include "broker/api/groups/share_offsets.h"
#include "broker/api/handlers.h"
#include "broker/api/legacy/zookeeper_offsets.h"
#include "broker/request/name_set.h"
#include "broker/api/groups/offset_fetch_forward.h"
#include "broker/metadata/topic_image.h"
#include "broker/api/groups/offsets_group.h"
#include "messages/consumer_group_describe.h"
#include "messages/delete_groups.h"
#include "messages/describe_groups.h"
#include "messages/list_groups.h"
#include "messages/offset_fetch.h"
#include "messages/share_group_describe.h"
#include "messages/streams_group_describe.h"
#include "protocol/api_table.h"

enum {
    PART_ARENA_BYTES = 64 * 1024 * 1024,
    GROUPS_MOST = 100000,           /* of one request: each takes about 1.5 kB while it is served */
};

struct calls_part {
    struct part part;
    struct coordinator_call call;
    struct arena arena;             /* the shard's while it is there */
    struct shard *shard;
    const void *message;            /* this part's own request */
    void *response;                 /* a copy of the response struct */
};

struct calls {
    struct fan_out *fan;
    struct calls_part *parts;
    int32_t count;
    /* Puts the parts' responses together and answers. */
    void (*merge)(struct request *request, struct calls *calls);
};

static void part_answered(struct coordinator_call *call, enum api_key api, const void *response)
{
    struct calls_part *part = container_of(call, struct calls_part, call);
    size_t size = api_find((int32_t)api)->response->body->size_bytes;
    assert(part->response == NULL);
    part->response = arena_require(&part->arena, 1, size);
    memcpy(part->response, response, size);
    part_done(part->shard, &part->part);
}

static void calls_run(struct shard *shard, struct part *base)
{
    struct calls_part *part = container_of(base, struct calls_part, part);
    part->shard = shard;
    part->call.request = part->message;
    coordinators_call(shard, base->group_id, base->partition, &part->call);
}

static void calls_done(struct request *request)
{
    struct calls *calls = request->state;
    for (int32_t i = 0; i < calls->count; i++) {
        assert(calls->parts[i].response != NULL);
    }
    calls->merge(request, calls);
}

static void calls_release(struct request *request)
{
    struct calls *calls = request->state;
    for (int32_t i = 0; i < calls->count; i++) {
        arena_free(&calls->parts[i].arena);
    }
}

/* True: the request is refused, and gone. */
static bool names_too_many(struct request *request, int32_t count)
{
    if (count > GROUPS_MOST) {
        request_refuse(request, "more than 100,000 groups in one request");
    }
    return count > GROUPS_MOST;
}

static struct calls *calls_begin(struct request *request, int32_t count,
                                 void (*merge)(struct request *request, struct calls *calls))
{
    struct calls *calls = request_take(request, 1, sizeof *calls);
    size_t parts = count > 0 ? (size_t)count : 0;
    calls->parts = request_take(request, parts, sizeof *calls->parts);
    calls->count = (int32_t)parts;
    calls->merge = merge;
    calls->fan = fan_out_begin(request, calls_run, calls_done);
    request->state = calls;
    request->release = calls_release;
    struct coordinator_context context = group_call_context(request);
    for (int32_t i = 0; i < calls->count; i++) {
        struct calls_part *part = &calls->parts[i];
        arena_init(&part->arena, PART_ARENA_BYTES);
        part->call = (struct coordinator_call){.type = &group_coordinator_type,
                                               .api = (enum api_key)request->api_key,
                                               .context = context,
                                               .arena = &part->arena,
                                               .answered = part_answered,
                                               .may_use_topic = group_call_may_use_topic,
                                               .client = request};
    }
    return calls;
}

/* Adds the part for the group's coordinator, or rejects it here. */
static void calls_add(struct request *request, struct calls_part *part,
                      enum acl_operation operation, struct view group_id)
{
    struct calls *calls = request->state;
    struct topic_image *topic = group_call_topic(request);
    bool is_allowed = request_may(request, request->home, operation, ACL_GROUP, group_id);
    assert(part->message != NULL && part->response == NULL);
    if (is_allowed && topic != NULL) {
        fan_out_add(calls->fan, &part->part, topic,
                    coordinator_partition_of_group(request->home, group_id,
                                                   topic->partition_count));
        return;
    }
    part->response = arena_take(&part->arena, 1, request->api->response->body->size_bytes);
    coordinator_refuse((enum api_key)request->api_key, request->api_version, part->message,
                       is_allowed ? KAFKA_NOT_COORDINATOR : KAFKA_GROUP_AUTHORIZATION_FAILED,
                       &part->arena, part->response);
}

static void merge_fetched(struct request *request, struct calls *calls)
{
    if (calls->count == 1 && calls->parts[0].part.leg != NULL) {
        offset_fetch_respond(request, calls->parts[0].response, calls->parts[0].part.group_id);
        return;
    }
    if (request->api_version < 8) {
        request_answer(request, request->home, calls->parts[0].response);
        return;
    }
    struct offset_fetch_response response = offset_fetch_response_default;
    response.groups = request_take(request, (size_t)calls->count, sizeof *response.groups);
    for (int32_t i = 0; i < calls->count; i++) {
        const struct offset_fetch_response *one = calls->parts[i].response;
        assert(one->groups_count == 1);
        response.groups[response.groups_count++] = one->groups[0];
    }
    request_answer(request, request->home, &response);
}

void offset_fetch_handle(struct request *request)
{
    const struct offset_fetch_request *message = request->message;
    bool many = request->api_version >= 8;
    if (many && names_too_many(request, message->groups_count)) {
        return;
    }
    if (request->api_version == 0 &&
        request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_GROUP, message->group_id)) {
        zookeeper_offsets_handle(request, message->group_id);
        return;
    }
    struct calls *calls = calls_begin(request, many ? message->groups_count : 1, merge_fetched);
    assert(request->message != NULL);
    for (int32_t i = 0; i < calls->count; i++) {
        struct offset_fetch_request *one = request_take(request, 1, sizeof *one);
        *one = *message;
        if (many) {
            one->groups = &message->groups[i];
            one->groups_count = 1;
        }
        calls->parts[i].message = one;
        calls_add(request, &calls->parts[i], ACL_DESCRIBE,
                  many ? one->groups[0].group_id : one->group_id);
    }
    fan_out_go(calls->fan);
}

static void merge_described(struct request *request, struct calls *calls)
{
    const struct describe_groups_request *message = request->message;
    struct describe_groups_response response = describe_groups_response_default;
    response.groups = request_take(request, (size_t)calls->count, sizeof *response.groups);
    for (int32_t i = 0; i < calls->count; i++) {
        const struct describe_groups_response *one = calls->parts[i].response;
        assert(one->groups_count == 1);
        struct describe_groups_response_described_group *group = &response.groups[i];
        *group = one->groups[0];
        if (message->include_authorized_operations && group->error_code == KAFKA_NONE) {
            group->authorized_operations =
                request_authorized_operations(request, ACL_GROUP, group->group_id);
        }
        response.groups_count++;
    }
    request_answer(request, request->home, &response);
}

void describe_groups_handle(struct request *request)
{
    const struct describe_groups_request *message = request->message;
    if (names_too_many(request, message->groups_count)) {
        return;
    }
    struct calls *calls = calls_begin(request, message->groups_count, merge_described);
    assert(request->message != NULL);
    for (int32_t i = 0; i < calls->count; i++) {
        struct describe_groups_request *one = request_take(request, 1, sizeof *one);
        *one = *message;
        one->groups = &message->groups[i];
        one->groups_count = 1;
        calls->parts[i].message = one;
        calls_add(request, &calls->parts[i], ACL_DESCRIBE, message->groups[i]);
    }
    fan_out_go(calls->fan);
}

static void merge_deleted(struct request *request, struct calls *calls)
{
    struct delete_groups_response response = delete_groups_response_default;
    response.results = request_take(request, (size_t)calls->count, sizeof *response.results);
    for (int32_t i = 0; i < calls->count; i++) {
        const struct delete_groups_response *one = calls->parts[i].response;
        assert(one->results_count == 1);
        response.results[response.results_count++] = one->results[0];
    }
    request_answer(request, request->home, &response);
}

void delete_groups_handle(struct request *request)
{
    const struct delete_groups_request *message = request->message;
    if (names_too_many(request, message->groups_names_count)) {
        return;
    }
    size_t count = (size_t)message->groups_names_count;
    struct view *names = request_take(request, count, sizeof *names);
    struct name_set seen;
    int32_t distinct = 0;
    name_set_init(&seen, count, &request->arena);
    for (size_t i = 0; i < count; i++) {
        if (name_set_add(&seen, message->groups_names[i])) {
            names[distinct++] = message->groups_names[i];
        }
    }
    struct calls *calls = calls_begin(request, distinct, merge_deleted);
    assert(request->message != NULL);
    for (int32_t i = 0; i < calls->count; i++) {
        struct delete_groups_request *one = request_take(request, 1, sizeof *one);
        *one = *message;
        one->groups_names = &names[i];
        one->groups_names_count = 1;
        calls->parts[i].message = one;
        calls_add(request, &calls->parts[i], ACL_DELETE, names[i]);
    }
    fan_out_go(calls->fan);
}

/* Partitions that are not led here have nothing to list; one that still loads makes the whole
 * answer say so. */
static void merge_listed(struct request *request, struct calls *calls)
{
    struct list_groups_response response = list_groups_response_default;
    size_t total = 0;
    for (int32_t i = 0; i < calls->count; i++) {
        const struct list_groups_response *one = calls->parts[i].response;
        total += one->groups_count > 0 ? (size_t)one->groups_count : 0;
        if (one->error_code != KAFKA_NONE && one->error_code != KAFKA_NOT_COORDINATOR) {
            response.error_code = one->error_code;
        }
    }
    struct shard *home = request->home;
    bool sees_all = request_may_quietly(request, home, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    response.groups = request_take(request, total, sizeof *response.groups);
    for (int32_t i = 0; i < calls->count && response.error_code == KAFKA_NONE; i++) {
        const struct list_groups_response *one = calls->parts[i].response;
        for (int32_t k = 0; k < one->groups_count; k++) {
            if (sees_all || request_may_quietly(request, home, ACL_DESCRIBE, ACL_GROUP,
                                                one->groups[k].group_id)) {
                response.groups[response.groups_count++] = one->groups[k];
            }
        }
    }
    request_answer(request, request->home, &response);
}

void list_groups_handle(struct request *request)
{
    struct topic_image *topic = group_call_topic(request);
    int32_t count = topic == NULL ? 0 : topic->partition_count;
    struct calls *calls = calls_begin(request, count, merge_listed);
    assert(request->message != NULL);
    for (int32_t i = 0; i < count; i++) {
        calls->parts[i].message = request->message;
        fan_out_add(calls->fan, &calls->parts[i].part, topic, i);
    }
    fan_out_go(calls->fan);
}

/* ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe differ only in their types. */
#define DESCRIBE_HANDLER(name)                                                                    \
    static void name##_merge(struct request *request, struct calls *calls)                        \
    {                                                                                             \
        const struct name##_request *message = request->message;                                  \
        struct name##_response response = {.groups_count = calls->count};                         \
        response.groups = request_take(request, (size_t)calls->count, sizeof *response.groups);   \
        for (int32_t i = 0; i < calls->count; i++) {                                              \
            const struct name##_response *one = calls->parts[i].response;                         \
            assert(one->groups_count == 1);                                                       \
            response.groups[i] = one->groups[0];                                                  \
            if (message->include_authorized_operations && one->groups[0].error_code == 0) {       \
                response.groups[i].authorized_operations =                                        \
                    request_authorized_operations(request, ACL_GROUP, message->group_ids[i]);     \
            }                                                                                     \
        }                                                                                         \
        request_answer(request, request->home, &response);                                        \
    }                                                                                             \
                                                                                                  \
    void name##_handle(struct request *request)                                                   \
    {                                                                                             \
        const struct name##_request *message = request->message;                                  \
        if (names_too_many(request, message->group_ids_count) ||                                  \
            !group_call_is_enabled(request)) {                                                    \
            return;                                                                               \
        }                                                                                         \
        struct calls *calls = calls_begin(request, message->group_ids_count, name##_merge);       \
        for (int32_t i = 0; i < calls->count; i++) {                                              \
            struct name##_request *one = request_take(request, 1, sizeof *one);                   \
            *one = *message;                                                                      \
            one->group_ids = &message->group_ids[i];                                              \
            one->group_ids_count = 1;                                                             \
            calls->parts[i].message = one;                                                        \
            calls_add(request, &calls->parts[i], ACL_DESCRIBE, message->group_ids[i]);            \
        }                                                                                         \
        fan_out_go(calls->fan);                                                                   \
    }

DESCRIBE_HANDLER(consumer_group_describe)
DESCRIBE_HANDLER(share_group_describe)
DESCRIBE_HANDLER(streams_group_describe)

static void merge_share_offsets(struct request *request, struct calls *calls)
{
    struct describe_share_group_offsets_response *response =
        request_take(request, 1, sizeof *response);
    response->groups = request_take(request, (size_t)calls->count, sizeof *response->groups);
    for (int32_t i = 0; i < calls->count; i++) {
        const struct describe_share_group_offsets_response *one = calls->parts[i].response;
        assert(one->groups_count == 1);
        response->groups[response->groups_count++] = one->groups[0];
    }
    share_offsets_complete(request, response);
}

void describe_share_group_offsets_handle(struct request *request)
{
    const struct describe_share_group_offsets_request *message = request->message;
    if (names_too_many(request, message->groups_count) || !group_call_is_enabled(request)) {
        return;
    }
    struct calls *calls = calls_begin(request, message->groups_count, merge_share_offsets);
    for (int32_t i = 0; i < calls->count; i++) {
        struct describe_share_group_offsets_request *one = request_take(request, 1, sizeof *one);
        one->groups = &message->groups[i];
        one->groups_count = 1;
        calls->parts[i].message = one;
        calls_add(request, &calls->parts[i], ACL_DESCRIBE, message->groups[i].group_id);
    }
    fan_out_go(calls->fan);
}
