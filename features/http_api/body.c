/* Authorizes, sizes and parses a body, in that order. */
#include "features/http_api/body.h"

#include <assert.h>
#include <string.h>

#include "protocol/search/json_scan.h"

/* A write copies its records into batches and into a request. */
enum { BODY_COPIES = 4 };

static const struct {
    enum acl_operation operation;
    enum acl_resource resource;
    int denial;
} rights[] = {
    [BODY_ALTER_CLUSTER] = {ACL_ALTER, ACL_CLUSTER, KAFKA_CLUSTER_AUTHORIZATION_FAILED},
    [BODY_CONFIGURE_CLUSTER] = {ACL_ALTER_CONFIGS, ACL_CLUSTER, KAFKA_CLUSTER_AUTHORIZATION_FAILED},
    [BODY_CREATE_TOPIC] = {ACL_CREATE, ACL_TOPIC, KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [BODY_ALTER_TOPIC] = {ACL_ALTER, ACL_TOPIC, KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [BODY_CONFIGURE_TOPIC] = {ACL_ALTER_CONFIGS, ACL_TOPIC, KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [BODY_READ_TOPIC] = {ACL_READ, ACL_TOPIC, KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [BODY_WRITE_TOPIC] = {ACL_WRITE, ACL_TOPIC, KAFKA_TOPIC_AUTHORIZATION_FAILED},
    [BODY_DESCRIBE_GROUP] = {ACL_DESCRIBE, ACL_GROUP, KAFKA_GROUP_AUTHORIZATION_FAILED},
    [BODY_CONFIGURE_GROUP] = {ACL_ALTER_CONFIGS, ACL_GROUP, KAFKA_GROUP_AUTHORIZATION_FAILED},
};

static bool authorize(struct exchange *exchange, enum body_right right, const char *route)
{
    assert(right > BODY_LOGIN && right < sizeof rights / sizeof *rights);
    const struct http_api_call *call = exchange->call;
    struct view name = rights[right].resource == ACL_CLUSTER ? ACL_CLUSTER_NAME
                       : right == BODY_CREATE_TOPIC          ? VIEW_NULL
                                                             : view_text(exchange->name);
    return call->authorize(call, route, rights[right].operation, rights[right].resource, name) ||
           client_check(exchange->client, rights[right].denial, VIEW_NULL);
}

static bool is_empty_object(struct view body)
{
    const char *expected = "{}";
    for (size_t i = 0; i < body.length; i++) {
        if (*expected != 0 && body.data[i] == (uint8_t)*expected) {
            expected++;
        } else if (body.data[i] == 0 || strchr(" \t\r\n", body.data[i]) == NULL) {
            return false;
        }
    }
    return *expected == 0;
}

/* A record's text goes to its own parser, which keeps the digits of numbers. */
static struct view without_records(struct exchange *exchange, struct view body)
{
    const struct json_step step = {VIEW_LITERAL("records"), -1};
    const struct view list = json_scan_find(body, &step, 1);
    if (list.data == NULL || list.data[0] != '[') {
        return body;
    }
    exchange->records = list;
    size_t before = (size_t)(list.data - body.data);
    return arena_format(exchange->arena, "%.*s[]%.*s", (int)before, (const char *)body.data,
                        (int)(body.length - before - list.length),
                        (const char *)list.data + list.length);
}

bool api_read_body(struct exchange *exchange, enum body_right right, const char *route)
{
    struct view body = exchange->call->body;
    if (body.length == 0 || right == BODY_NONE) {
        exchange->body = json_object();
        if (body.length > 0 && !is_empty_object(body)) {
            api_complain(exchange, "%s takes no body on this path.", exchange->call->method);
        }
        return true;
    }
    if ((right != BODY_LOGIN && !authorize(exchange, right, route)) ||
        !api_hold(exchange, json_scan_tree_bytes(body) + BODY_COPIES * body.length)) {
        return false;
    }
    json_error_t error = {0};
    body = right == BODY_WRITE_TOPIC ? without_records(exchange, body) : body;
    exchange->body = json_loadb((const char *)body.data, body.length,
                                JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
    if (exchange->body == NULL) {
        api_complain(exchange, "The body is not valid JSON: %s, in line %d.", error.text,
                     error.line);
    } else if (!json_is_object(exchange->body)) {
        api_complain(exchange, "The body must be a JSON object.");
    }
    return true;
}
