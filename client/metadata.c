/* Metadata, DescribeCluster and FindCoordinator requests, and their caches. */
#include "client/metadata.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "client/state.h"
#include "messages/describe_cluster.h"
#include "messages/find_coordinator.h"
#include "messages/metadata.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2, LAST_SINGLE_KEY_FIND_COORDINATOR = 3 };
enum { KEY_TYPE_TRANSACTION = 1 };

struct cached_topic {
    struct topic_info info;
    struct arena arena;
    UT_hash_handle hh;
};

int client_compare_ids(const void *a, const void *b)
{
    _Static_assert(offsetof(struct node_info, id) == 0, "the id comes first");
    _Static_assert(offsetof(struct partition_info, index) == 0, "the index comes first");
    return compare_i32(a, b);
}

static const void *find_id(const void *items, int32_t count, size_t size, int32_t id)
{
    return count > 0 ? bsearch(&id, items, (size_t)count, size, client_compare_ids) : NULL;
}

const struct partition_info *client_find_partition(const struct topic_info *topic, int32_t index)
{
    assert(topic != NULL);
    return find_id(topic->partitions.items, topic->partitions.count, sizeof(struct partition_info),
                   index);
}

const struct node_info *client_find_node(struct node_infos nodes, int32_t id)
{
    return find_id(nodes.items, nodes.count, sizeof *nodes.items, id);
}

static struct node_info node_of(struct arena *arena, int32_t id, struct view host, int32_t port,
                                struct view rack)
{
    return (struct node_info){id, {text_of(arena, host), port}, text_or_null(arena, rack)};
}

static struct cluster_info copy_cluster(struct arena *arena, const struct cluster_info *cluster)
{
    struct cluster_info copy = {text_or_null(arena, view_text(cluster->id)),
                                cluster->controller_id};
    EACH(node, cluster->nodes) {
        *ARRAY_PUSH(arena, copy.nodes) = node_of(arena, node->id, view_text(node->address.host),
                                                 node->address.port, view_text(node->rack));
    }
    ARRAY_SORT(copy.nodes, client_compare_ids);
    return copy;
}

/* A node that has just started may not yet list any broker. */
static bool cache_cluster(struct client *client, const struct cluster_info *cluster)
{
    assert(cluster != &client->cluster);
    if (cluster->nodes.count == 0) {
        return failure_set(&client->failure, KAFKA_NETWORK_EXCEPTION,
                           "The cluster has no registered nodes yet");
    }
    arena_free(&client->cluster_arena);
    client->cluster = copy_cluster(&client->cluster_arena, cluster);
    client->is_cluster_current = true;
    return true;
}

static struct topic_info topic_of(struct arena *arena,
                                  const struct metadata_response_metadata_response_topic *topic)
{
    struct topic_info info = {text_of(arena, topic->name), topic->topic_id, topic->is_internal,
                              topic->error_code};
    EACH_FIELD(partition, topic->partitions) {
        *ARRAY_PUSH(arena, info.partitions) = (struct partition_info){
            .index = partition->partition_index,
            .leader = partition->leader_id,
            .leader_epoch = partition->leader_epoch,
            .replicas = INTS_OF(partition->replica_nodes),
            .isr = INTS_OF(partition->isr_nodes),
            .offline = INTS_OF(partition->offline_replicas),
        };
    }
    ARRAY_SORT(info.partitions, client_compare_ids);
    return info;
}

bool client_fetch_topics_once(struct client *client, const struct strings *names, uint64_t deadline,
                              struct arena *arena, struct topic_infos *topics)
{
    if (client->config.bootstraps_controllers) {
        return failure_set(&client->failure, KAFKA_UNSUPPORTED_ENDPOINT_TYPE,
                           "This operation needs --bootstrap-server, not --bootstrap-controller.");
    }
    struct metadata_request request = metadata_request_default;
    struct metadata_response response;
    request.allow_auto_topic_creation = client->config.auto_creates_topics;
    request.topics_count = names != NULL ? 0 : -1;
    for (int32_t i = 0; names != NULL && i < names->count; i++) {
        ARRAY_PUSH_TO(arena, request.topics, request.topics_count)->name =
            view_text(names->items[i]);
    }
    const struct call call = {TO_ANY, {API_METADATA, &request, .min_version = 4}, &response, arena};
    if (!client_call_once(client, &call, deadline) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    struct cluster_info cluster = {text_or_null(arena, response.cluster_id),
                                   response.controller_id};
    EACH_FIELD(broker, response.brokers) {
        *ARRAY_PUSH(arena, cluster.nodes) =
            node_of(arena, broker->node_id, broker->host, broker->port, broker->rack);
    }
    *topics = (struct topic_infos){0};
    EACH_FIELD(topic, response.topics) {
        *ARRAY_PUSH(arena, *topics) = topic_of(arena, topic);
    }
    ARRAY_SORT(*topics, array_compare_names);
    return cache_cluster(client, &cluster);
}

bool client_fetch_topics(struct client *client, const struct strings *names, struct arena *arena,
                         struct topic_infos *topics)
{
    struct retry retry = client_retry_start(client);
    while (!client_fetch_topics_once(client, names, retry.deadline, arena, topics)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

bool client_describe_cluster_once(struct client *client, bool includes_fenced, uint64_t deadline,
                                  struct arena *arena, struct cluster_info *cluster)
{
    struct describe_cluster_request request = describe_cluster_request_default;
    struct describe_cluster_response response;
    request.endpoint_type =
        client->config.bootstraps_controllers ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS;
    request.include_fenced_brokers = includes_fenced;
    const struct call call = {TO_ANY, {API_DESCRIBE_CLUSTER, &request}, &response, arena};
    if (!client_call_once(client, &call, deadline) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    *cluster = (struct cluster_info){text_of(arena, response.cluster_id), response.controller_id};
    EACH_FIELD(broker, response.brokers) {
        struct node_info *node = ARRAY_PUSH(arena, cluster->nodes);
        *node = node_of(arena, broker->broker_id, broker->host, broker->port, broker->rack);
        node->is_fenced = broker->is_fenced;
    }
    ARRAY_SORT(cluster->nodes, client_compare_ids);
    return true;
}

static bool refresh_cluster(struct client *client, uint64_t deadline)
{
    if (client->is_cluster_current) {
        return true;
    }
    struct arena arena;
    struct cluster_info cluster;
    struct topic_infos none;
    array_arena_init(&arena);
    bool is_done =
        client->config.bootstraps_controllers
            ? client_describe_cluster_once(client, false, deadline, &arena, &cluster) &&
                  cache_cluster(client, &cluster)
            : client_fetch_topics_once(client, &(struct strings){0}, deadline, &arena, &none);
    arena_free(&arena);
    assert(is_done == client->is_cluster_current);
    return is_done;
}

bool client_cluster(struct client *client, struct arena *arena, struct cluster_info *cluster)
{
    struct retry retry = client_retry_start(client);
    while (!refresh_cluster(client, retry.deadline)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    *cluster = copy_cluster(arena, &client->cluster);
    return true;
}

static struct cached_topic *find_cached(struct client *client, const char *name)
{
    assert(name != NULL);
    struct cached_topic *cached;
    HASH_FIND_STR(client->topics, name, cached);
    return cached;
}

const char *client_cluster_id(const struct client *client)
{
    return client->cluster.id;
}

const struct topic_info *client_topic(struct client *client, const char *name, uint64_t deadline)
{
    struct cached_topic *cached = find_cached(client, name);
    if (cached != NULL) {
        return &cached->info;
    }
    struct arena arena;
    struct topic_infos topics;
    array_arena_init(&arena);
    if (client_fetch_topics_once(client, &(struct strings){&name, 1}, deadline, &arena, &topics)) {
        const struct topic_info *topic = ARRAY_FIND(topics, name);
        int code = topic != NULL ? topic->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (client_check(client, code, VIEW_NULL) && topic != NULL) {
            cached = memory_new(sizeof *cached);
            *cached = (struct cached_topic){*topic, arena};
            HASH_ADD_KEYPTR(hh, client->topics, cached->info.name, strlen(name), cached);
            return &cached->info;
        }
    }
    arena_free(&arena);
    return NULL;
}

const struct node_info *client_coordinator(struct client *client, const char *group,
                                           uint64_t deadline)
{
    return client_coordinator_of(client, TO_COORDINATOR(group), deadline);
}

const struct node_info *client_coordinator_of(struct client *client, struct target target,
                                              uint64_t deadline)
{
    assert(target.name != NULL);
    if (client->coordinator_key != NULL && client->coordinator_kind == target.kind &&
        strcmp(client->coordinator_key, target.name) == 0) {
        return &client->coordinator;
    }
    struct arena *arena = &client->coordinator_arena;
    struct find_coordinator_request request = find_coordinator_request_default;
    struct find_coordinator_response response;
    request.key = view_text(target.name);
    request.key_type = target.kind == TARGET_TRANSACTION ? KEY_TYPE_TRANSACTION : 0;
    const struct call call = {
        TO_ANY,
        {API_FIND_COORDINATOR, &request, .max_version = LAST_SINGLE_KEY_FIND_COORDINATOR},
        &response,
        arena};
    client->coordinator_key = NULL;
    arena_free(arena);
    if (!client_call_once(client, &call, deadline) ||
        !client_check(client, response.error_code, response.error_message)) {
        return NULL;
    }
    client->coordinator_key = text_of(arena, request.key);
    client->coordinator_kind = target.kind;
    client->coordinator = node_of(arena, response.node_id, response.host, response.port, VIEW_NULL);
    return &client->coordinator;
}

static bool find_leader(struct client *client, struct target target, uint64_t deadline, int32_t *id)
{
    assert(target.kind == TARGET_LEADER);
    const struct topic_info *topic = client_topic(client, target.name, deadline);
    if (topic == NULL) {
        return false;
    }
    const struct partition_info *partition = client_find_partition(topic, target.id);
    if (partition != NULL && partition->leader >= 0) {
        *id = partition->leader;
        return true;
    }
    client_check(client,
                 partition == NULL ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_LEADER_NOT_AVAILABLE,
                 VIEW_NULL);
    client_forget(client, target);
    return false;
}

bool client_locate(struct client *client, struct target target, uint64_t deadline,
                   struct address *address)
{
    assert(target.kind != TARGET_ANY);
    const struct node_info *node = NULL;
    int32_t id = target.id;
    if (target.kind == TARGET_COORDINATOR || target.kind == TARGET_TRANSACTION) {
        node = client_coordinator_of(client, target, deadline);
    } else if ((target.kind != TARGET_LEADER || find_leader(client, target, deadline, &id)) &&
               refresh_cluster(client, deadline)) {
        id = target.kind == TARGET_CONTROLLER ? client->cluster.controller_id : id;
        node = client_find_node(client->cluster.nodes, id);
        if (node == NULL) {
            client_forget(client, target);
            return id < 0 && target.kind == TARGET_CONTROLLER
                       ? failure_set(&client->failure, KAFKA_NETWORK_EXCEPTION,
                                     "The cluster has no active controller")
                       : failure_set(&client->failure, KAFKA_NETWORK_EXCEPTION,
                                     "Node %d is not a live node of the cluster", id);
        }
    }
    if (node != NULL) {
        *address = node->address;
    }
    return node != NULL;
}

static void drop_topic(struct client *client, struct cached_topic *cached)
{
    assert(client->topics != NULL);
    HASH_DEL(client->topics, cached); // NOLINT(clang-analyzer-unix.Malloc): uthash's list
    arena_free(&cached->arena);
    free(cached);
}

void client_forget(struct client *client, struct target target)
{
    if (target.kind == TARGET_COORDINATOR || target.kind == TARGET_TRANSACTION) {
        client->coordinator_key = NULL;
    } else if (target.kind != TARGET_ANY) {
        client->is_cluster_current = false;
    }
    struct cached_topic *cached =
        target.kind == TARGET_LEADER ? find_cached(client, target.name) : NULL;
    if (cached != NULL) {
        drop_topic(client, cached);
    }
}

void client_free_metadata(struct client *client)
{
    while (client->topics != NULL) {
        drop_topic(client, client->topics); // NOLINT(clang-analyzer-unix.Malloc): uthash's list
    }
    arena_free(&client->cluster_arena);
    arena_free(&client->coordinator_arena);
}
