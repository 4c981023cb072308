/* Changes of the log level, with Kafka's error codes. */
#include "broker/api/admin/broker_logger.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/describe.h"
#include "broker/config/value.h"
#include "broker/request/authorize.h"
#include "messages/errors.h"
#include "messages/incremental_alter_configs.h"

#define RESOURCE incremental_alter_configs_request_alter_configs_resource
#define RESULT incremental_alter_configs_response_alter_configs_resource_response

enum { OPERATION_SET = 0 };

static bool find_level(struct view name, enum log_level *level)
{
    *level = LOG_DEBUG; /* also for TRACE */
    while (*level < LOG_OFF && !view_is(name, "TRACE") && !view_is(name, log_level_name(*level))) {
        *level += 1;
    }
    return *level != LOG_OFF || view_is(name, log_level_name(LOG_OFF));
}

static bool reject(struct RESULT *result, int16_t error, struct view message)
{
    assert(error != KAFKA_NONE);
    result->error_code = error;
    result->error_message = message;
    return false;
}

/* Returns whether the resource sets a level; if it is invalid, the result says why. */
static bool read_level(struct request *request, const struct RESOURCE *resource,
                       struct RESULT *result, enum log_level *level)
{
    int32_t node_id = request->home->broker->node_id;
    int64_t id = -1;
    if (!request_may_on_cluster(request, request->home, ACL_ALTER_CONFIGS)) {
        return reject(result, KAFKA_CLUSTER_AUTHORIZATION_FAILED, VIEW_NULL);
    }
    if (!config_number_parse(resource->resource_name, &id) || id != node_id) {
        return reject(result, KAFKA_INVALID_REQUEST,
                      arena_format(&request->arena,
                                   "This is node %d, which changes only its own log level",
                                   node_id));
    }
    for (int32_t i = 0; i < resource->configs_count; i++) {
        if (!view_is(resource->configs[i].name, ROOT_LOGGER)) {
            return reject(result, KAFKA_INVALID_CONFIG,
                          VIEW_LITERAL("No such logger: the only one is " ROOT_LOGGER));
        }
        if (resource->configs[i].config_operation != OPERATION_SET || i > 0) {
            return reject(result, KAFKA_INVALID_REQUEST,
                          VIEW_LITERAL("The root logger takes one SET and no other operation"));
        }
        if (!find_level(resource->configs[i].value, level)) {
            return reject(result, KAFKA_INVALID_CONFIG,
                          VIEW_LITERAL("The log level must be TRACE, DEBUG, INFO, WARN, ERROR or "
                                       "FATAL"));
        }
    }
    return resource->configs_count > 0;
}

bool broker_logger_alter(struct request *request)
{
    const struct incremental_alter_configs_request *message = request->message;
    bool are_loggers = message->resources_count > 0;
    for (int32_t i = 0; i < message->resources_count; i++) {
        are_loggers &= message->resources[i].resource_type == CONFIG_RESOURCE_BROKER_LOGGER;
    }
    if (!are_loggers) {
        return false;
    }
    assert(request->connection != NULL);
    struct incremental_alter_configs_response response = incremental_alter_configs_response_default;
    bool is_set = false;
    enum log_level level = LOG_INFO;
    response.responses_count = message->resources_count;
    response.responses =
        request_take(request, (size_t)message->resources_count, sizeof *response.responses);
    for (int32_t i = 0; i < message->resources_count; i++) {
        enum log_level wanted = LOG_INFO;
        response.responses[i].resource_type = CONFIG_RESOURCE_BROKER_LOGGER;
        response.responses[i].resource_name = message->resources[i].resource_name;
        if (read_level(request, &message->resources[i], &response.responses[i], &wanted)) {
            is_set = true;
            level = wanted;
        }
    }
    if (is_set && !message->validate_only) {
        /* Written at any level, so that the log explains its own silence. */
        log_write(LOG_WARN, "server", "The client at %s changed the log level from %s to %s.",
                  request->connection->address, log_level_name(log_level()), log_level_name(level));
        log_set_level(level);
    }
    request_answer(request, request->home, &response);
    return true;
}
