/* A request reserves memory before it allocates. A small one reserves nothing, so that waiting
 * reads do not hold the pool. */
#include "features/rest_proxy/exchange.h"

#include <assert.h>
#include <string.h>

#include "io/clock.h"

enum { UNRESERVED_BYTES = 64 * 1024, METER_STEP_BYTES = 8 * 1024 };
enum { DECODED_FACTOR = 10, REQUEST_MAX_MS = 18000 };

static bool reserve(struct rest_exchange *exchange, size_t bytes)
{
    struct http_api_call *call = exchange->call;
    bytes += exchange->held_bytes + exchange->frame_bytes + exchange->meter.max_bytes +
             exchange->arena->used_bytes + call->response.length + call->input.length -
             exchange->dropped_bytes + exchange->encoded.length;
    if (bytes <= UNRESERVED_BYTES || bytes <= exchange->reserved_bytes) {
        return true;
    }
    bytes += UNRESERVED_BYTES;
    if (exchange->shortage == 0) {
        exchange->shortage = bytes > call->max_memory_bytes ? REST_TOO_LARGE
                             : !call->reserve(call, bytes)  ? REST_BUSY
                                                            : 0;
    }
    exchange->reserved_bytes = exchange->shortage == 0 ? bytes : exchange->reserved_bytes;
    return exchange->shortage == 0;
}

static const char *shortage_text(const struct rest_exchange *exchange)
{
    assert(exchange->shortage != 0);
    return exchange->shortage == REST_BUSY ? "Other requests are using the REST Proxy's memory."
                                           : "The request needs too much memory. Send or ask for "
                                             "less, or raise ottla.memory.bytes.";
}

void rest_make_room(struct rest_exchange *exchange, size_t bytes)
{
    if (!reserve(exchange, bytes)) {
        task_fail(exchange->task, TASK_LIMIT, "%s", shortage_text(exchange));
    }
}

void rest_hold(struct rest_exchange *exchange, size_t bytes)
{
    rest_make_room(exchange, bytes);
    exchange->held_bytes += bytes;
}

void rest_release(struct rest_exchange *exchange)
{
    exchange->meter.max_bytes = exchange->meter.bytes;
    exchange->held_bytes = exchange->frame_bytes = 0;
    if (exchange->reserved_bytes > 0) {
        exchange->reserved_bytes = 0;
        exchange->call->release(exchange->call);
    }
}

void rest_renew_time(struct rest_exchange *exchange)
{
    exchange->end_ms = clock_monotonic_ms() + REQUEST_MAX_MS;
    if (exchange->client != NULL) {
        client_settings(exchange->client)->end_ms = exchange->end_ms;
    }
}

void rest_raise_meter(struct task *task, size_t bytes)
{
    _Static_assert(offsetof(struct rest_exchange, meter) == 0, "the meter comes first");
    struct rest_exchange *exchange = (struct rest_exchange *)task->meter;
    size_t added = bytes + METER_STEP_BYTES - exchange->meter.max_bytes;
    if (!reserve(exchange, added)) {
        task_fail(task, TASK_LIMIT, "%s", shortage_text(exchange));
    }
    exchange->meter.max_bytes += added;
}

/* A small response is always read, so that a change never loses its result. */
bool rest_admit_response(struct rest_exchange *exchange, int api, size_t bytes,
                         struct last_failure *failure)
{
    size_t needed = bytes * (size_t)(api == API_FETCH ? exchange->fetch_count + 1 : DECODED_FACTOR);
    if (bytes <= REST_SMALL_FRAME_BYTES || api == API_PRODUCE || needed <= exchange->frame_bytes) {
        return true;
    }
    if (!reserve(exchange, needed - exchange->frame_bytes)) {
        return failure_set(failure, FAILURE_INTERRUPTED, "%s", shortage_text(exchange));
    }
    exchange->frame_bytes = needed;
    return true;
}

int rest_code_of(const struct rest_exchange *exchange, int failure)
{
    switch (failure) {
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        return exchange->is_v3 ? REST_V3_NO_TOPIC : REST_NO_TOPIC;
    case KAFKA_SASL_AUTHENTICATION_FAILED:
    case KAFKA_UNSUPPORTED_SASL_MECHANISM:
    case FAILURE_TLS:
        return REST_KAFKA_LOGIN;
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        return REST_DENIED;
    case KAFKA_THROTTLING_QUOTA_EXCEEDED:
        return REST_TOO_MANY;
    case FAILURE_INTERRUPTED:
        return exchange->shortage != 0 ? exchange->shortage : REST_BUSY;
    case FAILURE_UNRESOLVED:
        return REST_KAFKA_RETRIABLE;
    case FAILURE_PROTOCOL:
    case KAFKA_UNKNOWN_SERVER_ERROR:
        return REST_KAFKA_FINAL;
    default:
        return kafka_error_is_retriable(failure) ? REST_KAFKA_RETRIABLE : REST_KAFKA_REJECTED;
    }
}

void rest_check(struct rest_exchange *exchange, bool is_done)
{
    if (!is_done) {
        struct failure failure = client_failure(exchange->client);
        task_fail(exchange->task, rest_code_of(exchange, failure.code), "%s", failure.message);
    }
}

void rest_rethrow(struct task *task, int code, const char *context)
{
    task_fail(task, task->code == TASK_INVALID ? code : task->code, "%s",
              task_format(task, "%s%s", context, task->message));
}

void rest_authorize(struct rest_exchange *exchange, enum acl_operation operation,
                    enum acl_resource resource, struct view name)
{
    const struct http_api_call *call = exchange->call;
    if (!call->authorize(call, exchange->route, operation, resource, name)) {
        task_fail(exchange->task, REST_DENIED, "User:%.*s needs %s on %s '%.*s'.",
                  VIEW_PRINT(call->principal.user), acl_operation_name(operation),
                  acl_resource_name(resource), VIEW_PRINT(name));
    }
}

struct internal_topics rest_internal_topics(struct rest_exchange *exchange)
{
    struct internal_topics internal;
    rest_check(exchange, guards_read_internal(exchange->client, exchange->arena, &internal));
    return internal;
}

const struct topic_info *rest_topic(struct rest_exchange *exchange)
{
    const char *name = exchange->parts[PART_TOPIC];
    struct topic_infos topics = {0};
    rest_check(exchange, client_fetch_topics(exchange->client, &(struct strings){&name, 1},
                                             exchange->arena, &topics));
    const struct topic_info *topic = ARRAY_FIND(topics, name);
    if (topic == NULL || topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        task_fail(exchange->task, rest_code_of(exchange, KAFKA_UNKNOWN_TOPIC_OR_PARTITION),
                  "Topic %s does not exist.", name);
    }
    rest_check(exchange, client_check(exchange->client, topic->error_code, VIEW_NULL));
    return topic;
}

const struct partition_info *rest_partition(struct rest_exchange *exchange,
                                            const struct topic_info *topic)
{
    const char *text = exchange->parts[PART_PARTITION];
    int32_t index;
    const struct partition_info *partition =
        text_to_int32(text, &index) ? client_find_partition(topic, index) : NULL;
    if (partition == NULL) {
        task_fail(exchange->task, exchange->is_v3 ? REST_NOT_FOUND : REST_NO_PARTITION,
                  "Topic %s has no partition %s.", topic->name, text);
    }
    return partition;
}

const char *rest_base_url(struct rest_exchange *exchange)
{
    const struct rest_settings *settings = &exchange->proxy->settings;
    const struct http_api_call *call = exchange->call;
    int scheme = (int)(strcspn(call->origin, ":") + strlen("://"));
    const char *url = NULL;
    EACH(advertised, settings->advertised) { /* the first with the request's scheme, or the first */
        if (url == NULL || (strncmp(url, call->origin, (size_t)scheme) != 0 &&
                            strncmp(*advertised, call->origin, (size_t)scheme) == 0)) {
            url = *advertised;
        }
    }
    if (url != NULL) {
        return task_copy(exchange->task, url, strlen(url) - text_ends_with(url, "/"));
    }
    return settings->host != NULL ? task_format(exchange->task, "%.*s%s:%d", scheme, call->origin,
                                                settings->host, call->http_port)
                                  : call->origin;
}
