/* Configuration requests. A request about one broker goes to that broker. */
#include "client/admin/configs.h"

#include <assert.h>

#include "messages/describe_configs.h"
#include "messages/incremental_alter_configs.h"
#include "messages/list_config_resources.h"
#include "messages/metadata.h"

enum { OPERATION_SET = 0, OPERATION_DELETE = 1, OPERATION_APPEND = 2, OPERATION_SUBTRACT = 3 };

const char *admin_config_source_name(int source)
{
    static const char *const names[] = {
        [ADMIN_SOURCE_TOPIC] = "DYNAMIC_TOPIC_CONFIG",
        [ADMIN_SOURCE_BROKER] = "DYNAMIC_BROKER_CONFIG",
        [ADMIN_SOURCE_DEFAULT_BROKER] = "DYNAMIC_DEFAULT_BROKER_CONFIG",
        [ADMIN_SOURCE_STATIC_BROKER] = "STATIC_BROKER_CONFIG",
        [ADMIN_SOURCE_DEFAULT] = "DEFAULT_CONFIG",
        [ADMIN_SOURCE_BROKER_LOGGER] = "DYNAMIC_BROKER_LOGGER_CONFIG",
        [ADMIN_SOURCE_CLIENT_METRICS] = "DYNAMIC_CLIENT_METRICS_CONFIG",
        [ADMIN_SOURCE_GROUP] = "DYNAMIC_GROUP_CONFIG",
    };
    return source >= ADMIN_SOURCE_TOPIC && source <= ADMIN_SOURCE_GROUP ? names[source] : "UNKNOWN";
}

static bool names_node(enum admin_resource type, const char *name, int32_t *id)
{
    return (type == ADMIN_BROKER || type == ADMIN_BROKER_LOGGER) && text_to_int32(name, id);
}

static struct resource_config
config_of(struct arena *arena,
          const struct describe_configs_response_describe_configs_result *result)
{
    struct resource_config config = {text_of(arena, result->resource_name),
                                     failure_of(arena, result->error_code, result->error_message)};
    EACH_FIELD(found, result->configs) {
        struct admin_config entry = {text_of(arena, found->name), text_or_null(arena, found->value),
                                     found->config_source, found->is_sensitive, found->read_only};
        EACH_FIELD(synonym, found->synonyms) {
            *ARRAY_PUSH(arena, entry.synonyms) =
                (struct admin_config){text_of(arena, synonym->name),
                                      text_or_null(arena, synonym->value), synonym->source};
        }
        *ARRAY_PUSH(arena, config.entries) = entry;
    }
    ARRAY_SORT(config.entries, array_compare_names);
    return config;
}

static bool describe_at(struct client *client, struct arena *arena, struct target target,
                        const struct describe_configs_request *request,
                        struct resource_configs *configs)
{
    struct describe_configs_response response;
    assert(request->resources_count > 0);
    if (!client_request(client, target, API_DESCRIBE_CONFIGS, request, arena, &response)) {
        return false;
    }
    EACH_FIELD(result, response.results) {
        *ARRAY_PUSH(arena, *configs) = config_of(arena, result);
    }
    return true;
}

bool admin_describe_configs(struct client *client, struct arena *arena, enum admin_resource type,
                            struct strings names, bool includes_synonyms,
                            struct resource_configs *configs)
{
    struct describe_configs_request shared = {.include_synonyms = includes_synonyms};
    *configs = (struct resource_configs){0};
    EACH(name, names) {
        struct describe_configs_request_describe_configs_resource resource = {
            (int8_t)type, view_text(*name), NULL, -1};
        const struct describe_configs_request own = {&resource, 1, includes_synonyms};
        int32_t id;
        if (!names_node(type, *name, &id)) {
            *ADMIN_PUSH(arena, shared.resources) = resource;
        } else if (!describe_at(client, arena, TO_NODE(id), &own, configs)) {
            return false;
        }
    }
    if (shared.resources_count > 0 && !describe_at(client, arena, TO_ANY, &shared, configs)) {
        return false;
    }
    ARRAY_SORT(*configs, array_compare_names);
    EACH(name, names) {
        if (ARRAY_FIND(*configs, *name) == NULL) {
            return failure_set(client_last_failure(client), FAILURE_PROTOCOL,
                               "The DescribeConfigs response has no result for '%s'.", *name);
        }
    }
    return true;
}

const char *admin_config_value(const struct resource_config *config, const char *key)
{
    assert(config != NULL);
    const struct admin_config *entry = ARRAY_FIND(config->entries, key);
    return entry != NULL ? entry->value : NULL;
}

/* Unlike a denied DescribeConfigs, this question leaves nothing in the audit log. */
static bool may_describe_configs(struct client *client, struct arena *arena, const char *topic)
{
    enum { FIRST_WITH_OPERATIONS = 8, DESCRIBE_CONFIGS_BIT = 1 << 10 };
    struct metadata_request request = metadata_request_default;
    struct metadata_response response;
    request.topics = &(struct metadata_request_metadata_request_topic){.name = view_text(topic)};
    request.topics_count = 1;
    request.allow_auto_topic_creation = false;
    request.include_topic_authorized_operations = true;
    const struct call call = {
        TO_ANY, {API_METADATA, &request, FIRST_WITH_OPERATIONS}, &response, arena};
    return client_call_once(client, &call, client_retry_start(client).deadline) &&
           response.topics_count == 1 &&
           (response.topics->topic_authorized_operations & DESCRIBE_CONFIGS_BIT) != 0;
}

int32_t admin_max_batch_bytes(struct client *client, const char *topic)
{
    struct arena arena;
    struct resource_configs configs;
    int32_t bytes = 0;
    int32_t segment_bytes = INT32_MAX;
    array_arena_init(&arena);
    if (may_describe_configs(client, &arena, topic) &&
        admin_describe_configs(client, &arena, ADMIN_TOPIC, (struct strings){&topic, 1}, false,
                               &configs)) {
        const char *message = admin_config_value(configs.items, "max.message.bytes");
        const char *segment = admin_config_value(configs.items, "segment.bytes");
        bytes = message != NULL && text_to_int32(message, &bytes) && bytes > 0 ? bytes : 0;
        if (segment != NULL && text_to_int32(segment, &segment_bytes) && segment_bytes < bytes) {
            bytes = segment_bytes > 0 ? segment_bytes : 0;
        }
    }
    arena_free(&arena);
    return bytes;
}

/* The first resource decides where the request goes. */
static struct list_result *send_changes(struct client *client, struct arena *arena,
                                        const struct incremental_alter_configs_request *request)
{
    struct target target = TO_CONTROLLER;
    if (request->resources_count > 0) {
        const struct incremental_alter_configs_request_alter_configs_resource *resource =
            request->resources;
        enum admin_resource type = (enum admin_resource)resource->resource_type;
        int32_t id;
        if (names_node(type, text_of(arena, resource->resource_name), &id) &&
            (type == ADMIN_BROKER_LOGGER || !client_settings(client)->bootstraps_controllers)) {
            assert(request->resources_count == 1);
            target = TO_NODE(id);
        }
    }
    return admin_call_list(client, arena, target,
                           (struct channel_request){API_INCREMENTAL_ALTER_CONFIGS, request});
}

struct list_result *admin_alter_configs(struct client *client, struct arena *arena,
                                        enum admin_resource type, struct config_changes changes)
{
    struct incremental_alter_configs_request request = {.validate_only = changes.validates_only};
    for (int32_t at = 0; at < changes.count; at++) {
        const struct config_change *change = &changes.items[at];
        assert(change->name != NULL);
        struct incremental_alter_configs_request_alter_configs_resource resource = {
            (int8_t)type, view_text(change->name)};
        EACH(key, change->deleted) {
            *ADMIN_PUSH(arena, resource.configs) =
                (struct incremental_alter_configs_request_alterable_config){
                    view_text(*key), OPERATION_DELETE, VIEW_EMPTY};
        }
        EACH(prop, change->set) {
            *ADMIN_PUSH(arena, resource.configs) =
                (struct incremental_alter_configs_request_alterable_config){
                    view_text(prop->key), OPERATION_SET, view_text(prop->value)};
        }
        *ADMIN_PUSH(arena, request.resources) = resource;
    }
    return send_changes(client, arena, &request);
}

bool admin_alter_config(struct client *client, struct arena *arena, enum admin_resource type,
                        const char *name, struct props set, struct strings deleted)
{
    const struct config_changes changes = {&(struct config_change){name, set, deleted}, 1};
    return admin_check_list(client, admin_alter_configs(client, arena, type, changes), 1);
}

bool admin_alter_default_list(struct client *client, struct arena *arena, const char *key,
                              const char *items, bool adds)
{
    struct incremental_alter_configs_request_alterable_config change = {
        view_text(key), adds ? OPERATION_APPEND : OPERATION_SUBTRACT, view_text(items)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        ADMIN_BROKER, VIEW_EMPTY, &change, 1};
    const struct incremental_alter_configs_request request = {&resource, 1};
    return admin_check_list(client, send_changes(client, arena, &request), 1);
}

bool admin_validate_config(struct client *client, struct arena *arena, enum admin_resource type,
                           const char *name, struct props set)
{
    const struct config_changes changes = {&(struct config_change){name, set}, 1, true};
    return admin_check_list(client, admin_alter_configs(client, arena, type, changes), 1);
}

bool admin_list_config_resources(struct client *client, struct arena *arena,
                                 enum admin_resource type, struct strings *names)
{
    /* Version 0 has no type and lists client metrics. */
    int8_t wanted = (int8_t)type;
    struct list_config_resources_request request = {&wanted, 1};
    struct list_config_resources_response response;
    bool is_done =
        client_request(client, TO_ANY, API_LIST_CONFIG_RESOURCES, &request, arena, &response);
    if (!is_done && type == ADMIN_CLIENT_METRICS &&
        client_failure(client).code == KAFKA_UNSUPPORTED_VERSION) {
        request.resource_types_count = 0;
        is_done =
            client_request(client, TO_ANY, API_LIST_CONFIG_RESOURCES, &request, arena, &response);
    }
    if (!is_done || !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    *names = (struct strings){0};
    EACH_FIELD(resource, response.config_resources) {
        if (resource->resource_type == wanted) {
            strings_add(arena, names, text_of(arena, resource->resource_name));
        }
    }
    strings_sort_unique(names);
    return true;
}
