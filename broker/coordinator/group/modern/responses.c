/* The memory of responses, and responses that reject a whole request. */
#include <assert.h>
#include <stddef.h>

#include "broker/coordinator/group/answers.h"
#include "broker/coordinator/group/modern/group.h"
#include "messages/alter_share_group_offsets.h"
#include "messages/consumer_group_describe.h"
#include "messages/consumer_group_heartbeat.h"
#include "messages/delete_share_group_offsets.h"
#include "messages/describe_share_group_offsets.h"
#include "messages/share_group_describe.h"
#include "messages/share_group_heartbeat.h"
#include "messages/streams_group_describe.h"
#include "messages/streams_group_heartbeat.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

void *modern_list_of(struct modern_call *call, int64_t wanted, const void *defaults, size_t size,
                     int32_t *count)
{
    size_t room = wanted > 0 ? (size_t)wanted : 0;
    void *list = defaults != NULL ? message_elements(call->context.arena, room, defaults, size)
                                  : arena_take(call->context.arena, room + (room == 0), size);
    assert(wanted <= INT32_MAX);
    call->is_out_of_space |= list == NULL;
    *count = list != NULL ? (int32_t)room : 0;
    return list;
}

struct view modern_copy(struct modern_call *call, struct view text)
{
    struct view copy = arena_copy(call->context.arena, text);
    if (text.data != NULL && copy.data == NULL) {
        call->is_out_of_space = true;
        return VIEW_EMPTY;
    }
    return copy;
}

struct view *modern_copy_texts(struct modern_call *call, const struct view *texts, int32_t wanted,
                               int32_t *count)
{
    struct view *copies = modern_list_of(call, wanted, NULL, sizeof *copies, count);
    for (int32_t i = 0; i < *count; i++) {
        copies[i] = modern_copy(call, texts[i]);
    }
    return copies;
}

struct topic_run *modern_runs(struct modern_call *call, const struct assignment *set,
                              int32_t *count)
{
    struct topic_run *runs = assigned_runs(set, call->context.arena, count);
    call->is_out_of_space |= runs == NULL;
    return runs;
}

#define TOP_LEVEL(api, type) \
    {api, offsetof(struct type, error_code), offsetof(struct type, error_message)}

static const struct top_level_error {
    enum api_key api;
    size_t code;
    size_t message;
} top_level_errors[] = {
    TOP_LEVEL(API_CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat_response),
    TOP_LEVEL(API_SHARE_GROUP_HEARTBEAT, share_group_heartbeat_response),
    TOP_LEVEL(API_STREAMS_GROUP_HEARTBEAT, streams_group_heartbeat_response),
    TOP_LEVEL(API_ALTER_SHARE_GROUP_OFFSETS, alter_share_group_offsets_response),
    TOP_LEVEL(API_DELETE_SHARE_GROUP_OFFSETS, delete_share_group_offsets_response),
};

static const struct top_level_error *top_level_error_of(enum api_key api)
{
    for (size_t i = 0; i < sizeof top_level_errors / sizeof *top_level_errors; i++) {
        if (top_level_errors[i].api == api) {
            return &top_level_errors[i];
        }
    }
    return NULL;
}

struct view *modern_error_message(enum api_key api, void *response)
{
    const struct top_level_error *place = top_level_error_of(api);
    return place != NULL ? (struct view *)(void *)((uint8_t *)response + place->message) : NULL;
}

/* One element with the error for each group id of a ...GroupDescribe request. */
#define REJECT_GROUPS(name)                                                                    \
    static void reject_##name(const struct name##_request *request, int16_t error,             \
                              struct arena *arena, struct name##_response *response)           \
    {                                                                                          \
        response->groups = coordinator_answer_list(                                            \
            arena, (size_t)request->group_ids_count, &name##_response_described_group_default, \
            sizeof *response->groups, &response->groups_count);                                \
        for (int32_t i = 0; i < response->groups_count; i++) {                                 \
            response->groups[i].group_id = request->group_ids[i];                              \
            response->groups[i].error_code = error;                                            \
        }                                                                                      \
    }

REJECT_GROUPS(consumer_group_describe)
REJECT_GROUPS(share_group_describe)
REJECT_GROUPS(streams_group_describe)

static void reject_share_offsets(const struct describe_share_group_offsets_request *request,
                                 int16_t error, struct arena *arena,
                                 struct describe_share_group_offsets_response *response)
{
    response->groups = coordinator_answer_list(
        arena, (size_t)request->groups_count,
        &describe_share_group_offsets_response_describe_share_group_offsets_response_group_default,
        sizeof *response->groups, &response->groups_count);
    for (int32_t i = 0; i < response->groups_count; i++) {
        response->groups[i].group_id = request->groups[i].group_id;
        response->groups[i].error_code = error;
    }
}

void modern_refuse(enum api_key api, const void *request, enum kafka_error error,
                   struct arena *arena, void *response)
{
    const struct top_level_error *place = top_level_error_of(api);
    int16_t code = (int16_t)error;
    message_init(api_find(api)->response, response);
    if (place != NULL) {
        *(int16_t *)(void *)((uint8_t *)response + place->code) = code;
    } else if (api == API_CONSUMER_GROUP_DESCRIBE) {
        reject_consumer_group_describe(request, code, arena, response);
    } else if (api == API_SHARE_GROUP_DESCRIBE) {
        reject_share_group_describe(request, code, arena, response);
    } else if (api == API_STREAMS_GROUP_DESCRIBE) {
        reject_streams_group_describe(request, code, arena, response);
    } else {
        assert(api == API_DESCRIBE_SHARE_GROUP_OFFSETS);
        reject_share_offsets(request, code, arena, response);
    }
}
