/* The route table, and the parsing of URLs. */
#include "features/rest_proxy/routes.h"

#include <assert.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#define INSTANCE "/consumers/{group}/instances/{name}"
#define CLUSTER "/v3/clusters/{cluster}"
#define TOPIC CLUSTER "/topics/{topic}"

// clang-format off
#define CONFIG_ROUTES(path) \
    {"GET " path, v3_configs}, \
    {"POST " path ":alter", v3_alter_configs}, \
    {"GET " path "/{name}", v3_configs}, \
    {"PUT " path "/{name}", v3_set_config}, \
    {"DELETE " path "/{name}", v3_delete_config}
// clang-format on

enum { SEGMENT_MAX_BYTES = 1024 };

static const struct route {
    const char *pattern;
    rest_handler *handle;
} routes[] = {
    {"POST /topics/{topic}", v2_produce},
    {"POST /topics/{topic}/partitions/{partition}", v2_produce},
    {"POST " TOPIC "/records", v3_produce},
    {"GET " INSTANCE "/records", v2_read},
    {"GET " INSTANCE "/topics/{topic}", v2_read_topic}, /* of v1 */
    {"POST " INSTANCE "/offsets", v2_commit},
    {"GET " INSTANCE "/offsets", v2_committed},
    {"POST " INSTANCE "/subscription", v2_subscribe},
    {"GET " INSTANCE "/subscription", v2_subscription},
    {"DELETE " INSTANCE "/subscription", v2_unsubscribe},
    {"POST " INSTANCE "/assignments", v2_assign},
    {"GET " INSTANCE "/assignments", v2_assignment},
    {"POST " INSTANCE "/positions", v2_seek},
    {"POST " INSTANCE "/positions/beginning", v2_seek_to_beginning},
    {"POST " INSTANCE "/positions/end", v2_seek_to_end},
    {"DELETE " INSTANCE, v2_delete_instance},
    {"POST /consumers/{group}", v2_create_instance},
    {"GET ", v2_root},
    {"POST ", v2_root},
    {"GET /brokers", v2_brokers},
    {"GET /topics", v2_topics},
    {"GET /topics/{topic}", v2_topic},
    {"GET /topics/{topic}/partitions", v2_partitions},
    {"GET /topics/{topic}/partitions/{partition}", v2_partition},
    {"GET /topics/{topic}/partitions/{partition}/offsets", v2_log_offsets},
    {"GET /topics/{topic}/partitions/{partition}/records", v2_read_partition}, /* Redpanda's */
    {"GET /v3/clusters", v3_clusters},
    {"GET " CLUSTER, v3_clusters},
    {"GET " CLUSTER "/brokers", v3_brokers},
    {"GET " CLUSTER "/brokers/{broker}", v3_brokers},
    {"GET " CLUSTER "/brokers/{broker}/partition-replicas", v3_broker_replicas},
    {"GET " CLUSTER "/acls", v3_acls},
    {"GET " CLUSTER "/consumer-groups", v3_groups},
    {"GET " CLUSTER "/consumer-groups/{name}", v3_groups},
    {"GET " TOPIC "/partitions/{partition}/reassignment", v3_reassignments},
    {"GET " CLUSTER "/topics", v3_topics},
    {"POST " CLUSTER "/topics", v3_create_topic},
    {"GET " TOPIC, v3_topics},
    {"PATCH " TOPIC, v3_grow_topic},
    {"DELETE " TOPIC, v3_delete_topic},
    {"GET " TOPIC "/partitions", v3_partitions},
    {"GET " TOPIC "/partitions/{partition}", v3_partitions},
    {"GET " TOPIC "/partitions/{partition}/replicas", v3_replicas},
    {"GET " TOPIC "/partitions/{partition}/replicas/{broker}", v3_replicas},
    CONFIG_ROUTES(TOPIC "/configs"),
    CONFIG_ROUTES(CLUSTER "/brokers/{broker}/configs"),
    CONFIG_ROUTES(CLUSTER "/broker-configs"),
};

static const char *decode(struct rest_exchange *exchange, const char *text, size_t length,
                          bool is_query)
{
    size_t size;
    char *decoded = evhttp_uridecode(task_copy(exchange->task, text, length), is_query, &size);
    assert(decoded != NULL);
    const char *copy = text_of(exchange->arena, view_text(decoded));
    free(decoded);
    if (strlen(copy) != size || size > SEGMENT_MAX_BYTES) {
        task_reject(exchange->task, "A part of the URL has a zero byte, or more than %d bytes.",
                    SEGMENT_MAX_BYTES);
    }
    return copy;
}

static void read_query(struct rest_exchange *exchange)
{
    for (const char *at = exchange->call->query; *at != 0; at += *at == '&') {
        size_t length = strcspn(at, "&");
        size_t name = strcspn(at, "&=");
        size_t skipped = name + (name < length);
        props_set(exchange->arena, &exchange->query, decode(exchange, at, name, true),
                  decode(exchange, at + skipped, length - skipped, true));
        at += length;
    }
}

static bool match(struct rest_exchange *exchange, const char *pattern, struct vector segments)
{
    static const char *const names[PART_COUNT] = {"{cluster}", "{topic}", "{partition}",
                                                  "{broker}",  "{group}", "{name}"};
    memset(exchange->parts, 0, sizeof exchange->parts);
    EACH_IN(const char, segment, segments) {
        if (*pattern++ != '/') {
            return false;
        }
        struct view part = {(const uint8_t *)pattern, strcspn(pattern, "/")};
        if (*pattern != '{' && !view_is(part, segment)) {
            return false;
        }
        for (int i = 0; *pattern == '{' && i < PART_COUNT; i++) {
            exchange->parts[i] = view_is(part, names[i]) ? segment : exchange->parts[i];
        }
        pattern += part.length;
    }
    return *pattern == 0;
}

static void admit(struct rest_exchange *exchange)
{
    const struct http_api_call *call = exchange->call;
    if (call->is_read_only && !same_text(call->method, "GET")) {
        task_fail(exchange->task, REST_DENIED,
                  "This node changes nothing over HTTP: ottla.http.api.read.only is set.");
    }
    if (exchange->parts[PART_GROUP] != NULL) {
        rest_authorize(exchange, ACL_READ, ACL_GROUP, view_text(exchange->parts[PART_GROUP]));
    }
    if (call->body_length != 0 && *call->body_type != 0 &&
        strcasestr(call->body_type, "json") == NULL) {
        task_fail(exchange->task, REST_BAD_MEDIA_TYPE, "Send Content-Type: %s.",
                  exchange->is_v3                       ? "application/json"
                  : exchange->parts[PART_GROUP] != NULL ? HTTP_PROXY_TYPE
                                                        : REST_RECORD_TYPES);
    }
}

rest_handler *rest_route(struct rest_exchange *exchange)
{
    const struct rest_settings *settings = &exchange->proxy->settings;
    struct task *task = exchange->task;
    struct vector segments = {0};
    bool has_path = false;
    for (const char *at = exchange->call->path; *(at += strspn(at, "/")) != 0;
         at += strcspn(at, "/")) {
        vector_add(task, &segments, decode(exchange, at, strcspn(at, "/"), false));
    }
    exchange->is_v3 = segments.count > 0 && same_text(segments.items[0], "v3");
    if (segments.count > 0 && !(exchange->is_v3 ? settings->has_v3 : settings->has_v2)) {
        task_fail(task, REST_NOT_FOUND, "api.v%d.enable is false.", exchange->is_v3 ? 3 : 2);
    }
    read_query(exchange);
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        const char *pattern = routes[i].pattern;
        struct view method = {(const uint8_t *)pattern, strcspn(pattern, " ")};
        bool matches = match(exchange, pattern + method.length + 1, segments);
        has_path |= matches;
        if (matches && view_is(method, exchange->call->method)) {
            exchange->route = pattern;
            admit(exchange);
            return routes[i].handle;
        }
    }
    task_fail(task, has_path ? REST_BAD_METHOD : REST_NOT_FOUND, "%s",
              has_path ? "HTTP 405 Method Not Allowed"
              : exchange->is_v3
                  ? "HTTP 404 Not Found. docs/reference/http.md#rest-proxy lists the routes of v3."
                  : "HTTP 404 Not Found");
}
