/* DescribeConfigs: broker/config/describe.c makes the answer; here is what the metadata says. */
#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/request/name_set.h"
#include "broker/request/authorize.h"
#include "broker/request/request_quota.h"
#include "broker/config/describe.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/group_config_table.h"
#include "broker/metadata/topic_image.h"

#define RESULT describe_configs_response_describe_configs_result

enum { VERSION_FLEXIBLE = 4, THROTTLE_BYTES = 4 };

static bool find_topic(void *context, struct view name, const struct topic_override **overrides,
                       uint32_t *count)
{
    struct topic_image *topic = metadata_topic(context, name);
    if (topic == NULL) {
        return false;
    }
    *overrides = topic->overrides;
    *count = topic->override_count;
    return true;
}

static struct view find_setting(void *context, struct view broker, enum config_key key)
{
    const struct metadata_cache *metadata = context;
    return cluster_image_setting(metadata->cluster, broker, key);
}

static struct view find_group_value(void *context, struct view group, enum config_key key)
{
    const struct metadata_cache *metadata = context;
    return group_config_table_find(metadata->cluster->group_configs, group, key);
}

/* Type and name as one key. */
static struct view key_of(struct request *request,
                          const struct describe_configs_request_describe_configs_resource *resource)
{
    struct view name = resource->resource_name;
    uint8_t *bytes = request_take(request, name.length + 1, 1);
    bytes[0] = (uint8_t)resource->resource_type;
    memcpy(bytes + 1, name.data, name.length);
    return (struct view){bytes, name.length + 1};
}

/* What is named again is answered once: each time would be tens of kB for a few bytes. */
static void drop_repeated(struct request *request)
{
    struct describe_configs_request *message = request->message;
    size_t count = message->resources_count < 0 ? 0 : (size_t)message->resources_count;
    struct name_set seen;
    name_set_init(&seen, count, &request->arena);
    message->resources_count = message->resources_count < 0 ? -1 : 0;
    for (size_t i = 0; i < count; i++) {
        if (name_set_add(&seen, key_of(request, &message->resources[i]))) {
            message->resources[message->resources_count++] = message->resources[i];
        }
    }
}

/* Takes the denied resources out of the request, and returns their results. */
static struct RESULT *take_denied(struct request *request, int32_t *denied_count)
{
    struct describe_configs_request *message = request->message;
    int32_t count = message->resources_count;
    struct RESULT *denied = request_take(request, (size_t)count, sizeof *denied);
    message->resources_count = 0;
    for (int32_t i = 0; i < count; i++) {
        struct view name = message->resources[i].resource_name;
        int8_t type = message->resources[i].resource_type;
        enum acl_resource resource = acl_resource_of_config(type, &name);
        int16_t denial =
            request_authorize(request, request->home, ACL_DESCRIBE_CONFIGS, resource, name);
        if (denial == KAFKA_NONE) {
            message->resources[message->resources_count++] = message->resources[i];
        } else {
            denied[(*denied_count)++] =
                (struct RESULT){.error_code = denial,
                                .resource_type = type,
                                .resource_name = message->resources[i].resource_name};
        }
    }
    assert(message->resources_count + *denied_count == count);
    return denied;
}

/* Version 0 has a flag in place of the source. As before KIP-226, a topic's value is a default
 * unless the topic overrides it. */
static void mark_defaults(const struct RESULT *result)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        int8_t source = result->configs[i].config_source;
        result->configs[i].is_default = result->resource_type == CONFIG_RESOURCE_TOPIC
                                            ? source != CONFIG_SOURCE_TOPIC
                                            : source == CONFIG_SOURCE_DEFAULT;
    }
}

/* The configs of all topics are tens of MB, and far more as structs. So each result is encoded by
 * itself, over as many time slices as that takes. */
struct description {
    struct shard_task task;
    struct request *request;
    const struct RESULT *denied;
    int32_t denied_count;
    int32_t next; /* the denied resources come first */
};

static bool is_flexible(const struct request *request)
{
    return request->api_version >= VERSION_FLEXIBLE;
}

static void append_varint(struct buffer *buffer, uint32_t value)
{
    do {
        uint8_t byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        buffer_append(buffer, &byte, 1);
        value >>= 7;
    } while (value > 0);
}

/* Encodes a response with only this result, and keeps the result's bytes. */
static bool append_result(struct request *request, struct RESULT result)
{
    struct describe_configs_response response = {.results = &result, .results_count = 1};
    struct buffer *answer = &request->answer;
    struct message_output output = {.buffer = answer, .error_codes = &request->error_codes};
    size_t start = answer->length;
    if (message_encode(&describe_configs_response_type, request->api_version, &response, &output) !=
        STATUS_OK) {
        return false;
    }
    size_t head_bytes = THROTTLE_BYTES + (is_flexible(request) ? 1 : sizeof(int32_t));
    answer->length -= head_bytes + (is_flexible(request) ? 1 : 0);
    memmove(answer->data + start, answer->data + start + head_bytes, answer->length - start);
    return answer->length < INT32_MAX;
}

static bool append_next(struct description *description)
{
    struct request *request = description->request;
    int32_t index = description->next++;
    if (index < description->denied_count) {
        return append_result(request, description->denied[index]);
    }
    const struct cluster_image *cluster = request->home->metadata->cluster;
    struct describe_sources sources = {.find_topic = find_topic,
                                       .find_setting = find_setting,
                                       .find_group_value = find_group_value,
                                       .context = request->home->metadata,
                                       .store_settings = cluster->store_settings,
                                       .store_setting_count = cluster->store_setting_count,
                                       .broker_count = cluster->broker_count};
    struct describe_configs_request one = *(struct describe_configs_request *)request->message;
    one.resources += index - description->denied_count;
    one.resources_count = 1;
    struct describe_configs_response response;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    enum status status =
        describe_configs(request->home->broker->config, &sources, &one, &arena, &response);
    assert(status == STATUS_OK);
    (void)status;
    if (request->api_version == 0) {
        mark_defaults(response.results);
    }
    bool is_written = append_result(request, response.results[0]);
    arena_free(&arena);
    return is_written;
}

static int32_t result_count(const struct description *description)
{
    const struct describe_configs_request *message = description->request->message;
    return description->denied_count + message->resources_count;
}

static void describe_some(struct description *description)
{
    struct request *request = description->request;
    struct shard *shard = request->home;
    if (request->connection->closed) {
        request_finish_silently(request, shard, false);
        return;
    }
    while (description->next < result_count(description)) {
        if (!append_next(description)) {
            request_refuse(request, "the response is too large, or has too long a string");
            return;
        }
        if (description->next < result_count(description) && shard_slice_is_over(shard)) {
            /* It stays first, so that few responses are incomplete at a time. */
            list_push_back(&shard->queued, &description->task.link);
            while (list_first(&shard->queued) != &description->task.link) {
                list_push_back(&shard->queued, list_pop_front(&shard->queued));
            }
            return;
        }
    }
    if (is_flexible(request)) {
        append_varint(&request->answer, 0); /* no tagged fields */
    }
    store_be32(request->answer.data, (uint32_t)(request->answer.length - sizeof(int32_t)));
    request_go_home(request, shard);
}

static void resume(struct shard_task *task)
{
    struct description *description = container_of(task, struct description, task);
    struct quota_span span;
    quota_span_begin(&span, description->request, description->request->home);
    describe_some(description);
    quota_span_end(&span);
}

void describe_configs_handle(struct request *request)
{
    struct description *description = request_take(request, 1, sizeof *description);
    description->task.run = resume;
    description->request = request;
    drop_repeated(request);
    description->denied = take_denied(request, &description->denied_count);
    request_encode(request, &describe_configs_response_default);
    request->answer.length = request->answer_body + THROTTLE_BYTES;
    if (is_flexible(request)) {
        append_varint(&request->answer, (uint32_t)result_count(description) + 1);
    } else {
        buffer_append_be32(&request->answer, (uint32_t)result_count(description));
    }
    describe_some(description);
}
