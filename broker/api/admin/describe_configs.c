/* DescribeConfigs: broker/config/describe.c makes the answer; here is what the metadata says. */
#include <assert.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/request/name_set.h"
#include "broker/request/authorize.h"
#include "broker/config/describe.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/group_config_table.h"
#include "broker/metadata/topic_image.h"

#define RESULT describe_configs_response_describe_configs_result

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

void describe_configs_handle(struct request *request)
{
    drop_repeated(request);
    int32_t denied_count = 0;
    struct RESULT *results = take_denied(request, &denied_count);
    struct describe_configs_response response = describe_configs_response_default;
    const struct cluster_image *cluster = request->home->metadata->cluster;
    struct describe_sources sources = {.find_topic = find_topic,
                                       .find_setting = find_setting,
                                       .find_group_value = find_group_value,
                                       .context = request->home->metadata,
                                       .store_settings = cluster->store_settings,
                                       .store_setting_count = cluster->store_setting_count};
    assert(request->message != NULL);
    enum status status = describe_configs(request->home->broker->config, &sources, request->message,
                                          &request->arena, &response);
    assert(status == STATUS_OK);
    (void)status;
    for (int32_t i = 0; i < response.results_count; i++) {
        results[denied_count + i] = response.results[i];
        if (request->api_version == 0) {
            mark_defaults(&response.results[i]);
        }
    }
    response.results = results;
    response.results_count += denied_count;
    request_answer(request, request->home, &response);
}
