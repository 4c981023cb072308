/* DescribeLoad, ListDelayed and DescribeRebalance. */
#include "client/admin/extensions.h"

#include <assert.h>
#include <string.h>

#include "client/admin/cluster.h"
#include "io/clock.h"

bool admin_call_broker(struct client *client, const struct call *call, uint64_t end)
{
    uint64_t now = clock_monotonic_ms();
    uint64_t deadline = now + ADMIN_BROKER_WAIT_MS;
    assert(call->target.kind == TARGET_NODE);
    return now < end && client_call_once(client, call, deadline < end ? deadline : end);
}

bool admin_call_extension(struct client *client, const struct call *call, const char *inability)
{
    if (client_call(client, call)) {
        return true;
    }
    return admin_lacks_extension(client) &&
           failure_set(client_last_failure(client), KAFKA_UNSUPPORTED_VERSION,
                       "%s: the broker is not Ottla.", inability);
}

bool admin_lacks_extension(const struct client *client)
{
    return client_failure(client).code == KAFKA_UNSUPPORTED_VERSION;
}

bool admin_describe_load(struct client *client, struct arena *arena, struct broker_loads *loads)
{
    return admin_describe_load_with(client, arena, &describe_load_request_default, loads);
}

bool admin_describe_load_with(struct client *client, struct arena *arena,
                              const struct describe_load_request *request,
                              struct broker_loads *loads)
{
    uint64_t end = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    struct cluster_info cluster;
    *loads = (struct broker_loads){0};
    if (!admin_describe_cluster(client, arena, true, &cluster)) {
        return false;
    }
    EACH(node, cluster.nodes) {
        struct broker_load load = {node->id};
        const struct call call = {
            TO_NODE(node->id), {API_DESCRIBE_LOAD, request}, &load.figures, arena};
        if (!node->is_fenced && admin_call_broker(client, &call, end)) {
            if (!client_check(client, load.figures.error_code, VIEW_NULL)) {
                return false;
            }
            *ARRAY_PUSH(arena, *loads) = load;
        }
    }
    loads->is_complete = loads->count == cluster.nodes.count;
    return true;
}

struct strings admin_node_users(struct client *client, struct arena *arena)
{
    const struct describe_load_request request = {.include_setup = true};
    struct describe_load_response response;
    const struct call call = {TO_ANY, {API_DESCRIBE_LOAD, &request}, &response, arena};
    struct strings users = {0};
    if (client_call_once(client, &call, client_retry_start(client).deadline)) {
        EACH_FIELD(name, response.node_users) {
            strings_add(arena, &users, text_of(arena, *name));
        }
    }
    return users;
}

static void merge_equal_names(struct delayed_topics *topics)
{
    int32_t kept = 0;
    ARRAY_SORT(*topics, array_compare_names);
    EACH(topic, *topics) {
        if (kept > 0 && strcmp(topics->items[kept - 1].name, topic->name) == 0) {
            topics->items[kept - 1].waiting += topic->waiting;
        } else {
            topics->items[kept++] = *topic;
        }
    }
    assert(kept <= topics->count);
    topics->count = kept;
}

bool admin_list_delayed(struct client *client, struct arena *arena, struct delayed_topics *topics)
{
    uint64_t end = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    struct cluster_info cluster;
    *topics = (struct delayed_topics){.is_complete = true};
    if (!admin_describe_cluster(client, arena, true, &cluster)) {
        return false;
    }
    EACH(node, cluster.nodes) {
        struct list_delayed_response response;
        const struct call call = {
            TO_NODE(node->id), {API_LIST_DELAYED, &list_delayed_request_default}, &response, arena};
        if (node->is_fenced || !admin_call_broker(client, &call, end)) {
            topics->is_complete = false;
            topics->is_in_doubt |= !node->is_fenced;
            continue;
        }
        topics->is_in_doubt |= response.is_loading;
        EACH_FIELD(topic, response.topics) {
            *ARRAY_PUSH(arena, *topics) =
                (struct delayed_topic){text_of(arena, topic->name), topic->waiting};
        }
    }
    merge_equal_names(topics);
    return true;
}

bool admin_describe_rebalance(struct client *client, struct arena *arena, const char *group,
                              struct group_rebalance *rebalance)
{
    const struct describe_rebalance_request request = {.group_id = view_text(group)};
    struct describe_rebalance_response response;
    const struct call call = {
        TO_COORDINATOR(group), {API_DESCRIBE_REBALANCE, &request}, &response, arena};
    *rebalance = (struct group_rebalance){-1, NULL};
    if (!client_call(client, &call)) {
        return admin_lacks_extension(client);
    }
    *rebalance = (struct group_rebalance){response.time_ms, text_or_null(arena, response.reason)};
    return client_check(client, response.error_code, VIEW_NULL);
}

bool admin_describe_survivors(struct client *client, struct arena *arena,
                              struct describe_survivors_response *response)
{
    return client_request(client, TO_ANY, API_DESCRIBE_SURVIVORS,
                          &describe_survivors_request_default, arena, response) &&
           client_check(client, response->error_code, VIEW_NULL);
}
