/* Metadata: the nodes, the topics, who leads each partition; topics that are asked for and are not
 * there may be made (auto.create.topics.enable).
 *
 * An unknown topic that may be made is made first, and the answer given when it can be used, so
 * that a client's first produce finds it. A topic that was deleted is reported as unknown once, as
 * Kafka reports every topic that it auto-creates, so that the deletion can be seen.
 */
#include "broker/api/cluster/metadata.h"

#include <assert.h>
#include <string.h>

#include "broker/api/auto_create.h"
#include "broker/api/handlers.h"
#include "broker/api/leader_wait.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/shared_body.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/request/name_set.h"
#include "broker/api/node_endpoint.h"
#include "broker/request/authorize.h"
#include "broker/request/declared_topics.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/topic_image.h"
#include "broker/peer/directory.h"
#include "broker/peer/lag.h"
#include "broker/peer/peers.h"
#include "broker/peer/routes/reach.h"
#include "broker/quorum/metadata_log.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/metadata.h"

#define PARTITION metadata_response_metadata_response_partition

enum {
    VERSION_ALL_REPLICAS = 1, /* also those that are not there; before, they are an error */
    VERSION_NULL_MEANS_ALL = 1,
    VERSION_AUTO_CREATE_FLAG = 4,
    VERSION_IDS = 12
};

struct metadata_state {
    struct auto_create create;
    struct leader_wait wait;
    struct metadata_response response;
    struct uuid electing_topic; /* checked first, so that a waiting request rarely scans all */
    int32_t capacity;
    bool is_by_id; /* one topic id makes the whole request one by id, as in Kafka */
};

enum standing { IN_SYNC, BEHIND, OFFLINE };

/* How the replica at that place of the list stands. The leader is in sync in any case. */
static enum standing standing_of(const struct request *request,
                                 const struct partition_group *group, int32_t place,
                                 int32_t leader)
{
    const struct directory *directory = request->home->broker->directory;
    int32_t replica = group->replicas[place];
    if (replica == leader) {
        return IN_SYNC;
    }
    if (!in_sync_is_online(request->home, replica)) {
        return OFFLINE;
    }
    uint64_t lag = lag_of(directory_lag(directory, group->id), group);
    return lag_has(lag, place) ? BEHIND : IN_SYNC;
}

/* In one array those in sync, those that are behind, those that are offline. While all are in sync,
 * which is the rule, the group's own array serves. Returns how many are online. */
static int32_t split_replicas(struct request *request, const struct partition_group *group,
                              struct PARTITION *partition)
{
    int32_t leader = partition->leader_id;
    int32_t count = group->replica_count;
    int32_t good = 0;
    int32_t behind = 0;
    int32_t lost = count;
    while (good < count && standing_of(request, group, good, leader) == IN_SYNC) {
        good++;
    }
    partition->isr_nodes = partition->replica_nodes;
    partition->isr_nodes_count = good;
    if (good == count) {
        return count;
    }
    int32_t *split = request_take(request, 2 * (size_t)count, sizeof *split);
    int32_t *middle = split + count;
    good = 0;
    for (int32_t i = 0; i < count; i++) {
        enum standing standing = standing_of(request, group, i, leader);
        int32_t *to = standing == IN_SYNC  ? &split[good++]
                      : standing == BEHIND ? &middle[behind++]
                                           : &split[--lost];
        *to = group->replicas[i];
    }
    assert(good + behind == lost);
    memcpy(split + good, middle, (size_t)behind * sizeof *split);
    partition->isr_nodes = split;
    partition->isr_nodes_count = good;
    partition->offline_replicas = split + lost;
    partition->offline_replicas_count = count - lost;
    return lost;
}

int32_t metadata_describe_group(struct request *request, const struct partition_group *group,
                                struct PARTITION *partition)
{
    struct told_leader leader = told_leader_of(request, group->id);
    *partition = metadata_response_metadata_response_partition_default;
    partition->leader_id = leader.id;
    partition->leader_epoch = leader.epoch;
    partition->error_code = leader.error;
    /* The codec takes what it encodes as not const; it only reads. */
    partition->replica_nodes = (int32_t *)(uintptr_t)group->replicas;
    partition->replica_nodes_count = group->replica_count;
    return split_replicas(request, group, partition);
}

/* All that is told of a partition but its number. */
static void fill_partition(struct request *request, const struct partition_group *group,
                           struct PARTITION *partition)
{
    int32_t online = metadata_describe_group(request, group, partition);
    if (request->api_version < VERSION_ALL_REPLICAS && online < group->replica_count) {
        partition->replica_nodes = partition->isr_nodes;
        partition->replica_nodes_count = online;
        partition->error_code =
            partition->error_code != KAFKA_NONE ? partition->error_code
                                                : KAFKA_REPLICA_NOT_AVAILABLE;
    }
}

/* Partitions of one group are told the same, so only the first of them is worked out. */
static void fill_partitions(struct request *request, struct topic_image *topic,
                            struct metadata_response_metadata_response_topic *out)
{
    size_t count = (size_t)topic->partition_count;
    struct PARTITION *partitions = request_take(request, count, sizeof *partitions);
    const struct PARTITION **of_group = request_take(request, topic->group_count,
                                                     sizeof(const struct PARTITION *));
    for (size_t i = 0; i < count; i++) {
        uint16_t slot = topic->slots[i];
        assert(slot < topic->group_count);
        if (of_group[slot] == NULL) {
            fill_partition(request, &topic->groups[slot], &partitions[i]);
            of_group[slot] = &partitions[i];
        } else {
            partitions[i] = *of_group[slot];
        }
        partitions[i].partition_index = (int32_t)i;
    }
    out->partitions = partitions;
    out->partitions_count = topic->partition_count;
}

static struct metadata_response_metadata_response_topic *next_topic(struct request *request)
{
    struct metadata_state *state = request->state;
    struct metadata_response *response = &state->response;
    if (response->topics_count == state->capacity) {
        int32_t capacity = state->capacity == 0 ? 16 : state->capacity * 2;
        struct metadata_response_metadata_response_topic *topics =
            request_take(request, (size_t)capacity, sizeof *topics);
        if (state->capacity > 0) {
            memcpy(topics, response->topics, (size_t)state->capacity * sizeof *topics);
        }
        response->topics = topics;
        state->capacity = capacity;
    }
    struct metadata_response_metadata_response_topic *topic =
        &response->topics[response->topics_count++];
    *topic = metadata_response_metadata_response_topic_default;
    return topic;
}

static void add_topic(struct request *request, struct topic_image *topic)
{
    const struct metadata_request *message = request->message;
    struct metadata_response_metadata_response_topic *out = next_topic(request);
    /* The image may be replaced before the answer is encoded only if this returned to the loop. */
    out->name = topic->name;
    out->topic_id = topic->id;
    out->is_internal = topic->is_internal;
    if (topic->partition_count == 0) {
        out->error_code = KAFKA_LEADER_NOT_AVAILABLE; /* its metadata record was invalid */
    }
    if (message->include_topic_authorized_operations) {
        out->topic_authorized_operations =
            request_authorized_operations(request, ACL_TOPIC, topic->name);
    }
    fill_partitions(request, topic, out);
}

static bool is_visible(const struct request *request, struct view name)
{
    return request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, name);
}

static void add_if_visible(void *request, struct topic_image *topic)
{
    if (is_visible(request, topic->name)) {
        add_topic(request, topic);
    }
}

static void add_missing(struct request *request, struct view name, struct uuid id, int16_t error)
{
    struct metadata_response_metadata_response_topic *out = next_topic(request);
    out->error_code = error;
    out->name = name.data == NULL && request->api_version < VERSION_IDS ? VIEW_EMPTY : name;
    out->topic_id = id;
    out->is_internal =
        name.data != NULL && topic_is_internal(name) && error != KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static bool asks_for_all(const struct request *request)
{
    const struct metadata_request *message = request->message;
    return request->api_version < VERSION_NULL_MEANS_ALL ? message->topics_count <= 0
                                                         : message->topics_count < 0;
}

static bool names_an_id(const struct metadata_request *message)
{
    for (int32_t i = 0; i < message->topics_count; i++) {
        if (!uuid_is_zero(message->topics[i].topic_id)) {
            return true;
        }
    }
    return false;
}

static struct topic_image *find_asked(const struct request *request,
                                      const struct metadata_request_metadata_request_topic *asked)
{
    const struct metadata_state *state = request->state;
    const struct metadata_cache *metadata = request->home->metadata;
    return state->is_by_id ? metadata_topic_by_id(metadata, asked->topic_id)
                           : metadata_topic(metadata, asked->name);
}

static bool may_create(const struct request *request)
{
    const struct metadata_request *message = request->message;
    bool asked = request->api_version < VERSION_AUTO_CREATE_FLAG ||
                 message->allow_auto_topic_creation;
    return asked && config_bool(request->home->broker->config, CONFIG_AUTO_CREATE_TOPICS_ENABLE);
}

static bool may_create_any(const struct request *request)
{
    return request_may_quietly(request, request->home, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* Without Describe the error does not reveal whether the topic exists. */
static int16_t authorize(const struct request *request, const struct topic_image *topic,
                         struct view name)
{
    if (topic != NULL || name.data == NULL) {
        return topic != NULL ? request_authorize_topic(request, ACL_DESCRIBE, topic->name)
                             : KAFKA_NONE;
    }
    int16_t denial = request_authorize_topic(request, ACL_DESCRIBE, name);
    return denial == KAFKA_NONE && may_create(request) && !may_create_any(request)
               ? request_authorize_topic(request, ACL_CREATE, name)
               : denial;
}

static void add_asked(struct request *request)
{
    const struct metadata_request *message = request->message;
    struct metadata_state *state = request->state;
    struct name_set seen;
    name_set_init(&seen, (size_t)message->topics_count, &request->arena);
    for (int32_t i = 0; i < message->topics_count; i++) {
        const struct metadata_request_metadata_request_topic *asked = &message->topics[i];
        bool by_name = !state->is_by_id && asked->name.data != NULL;
        struct view key = by_name ? asked->name : (struct view){asked->topic_id.bytes, UUID_BYTES};
        if ((state->is_by_id && uuid_is_zero(asked->topic_id)) || !name_set_add(&seen, key)) {
            continue; /* a name among ids is ignored; a repeated topic is listed once */
        }
        struct topic_image *topic = find_asked(request, asked);
        int16_t error = by_name ? auto_create_next_error(&state->create, asked->name, topic != NULL)
                        : topic != NULL ? KAFKA_NONE
                                        : KAFKA_UNKNOWN_TOPIC_ID;
        int16_t denial = authorize(request, topic, by_name ? asked->name : VIEW_NULL);
        error = denial != KAFKA_NONE ? denial : error;
        if (error == KAFKA_NONE) {
            assert(topic != NULL);
            add_topic(request, topic);
        } else {
            add_missing(request, by_name ? asked->name : VIEW_NULL, asked->topic_id, error);
        }
    }
}

static void add_brokers(struct request *request, struct metadata_response *response)
{
    int32_t count;
    const struct node_endpoint *nodes = node_endpoint_all(request, false, &count);
    response->brokers = request_take(request, (size_t)count, sizeof *response->brokers);
    response->brokers_count = count;
    for (int32_t i = 0; i < count; i++) {
        response->brokers[i] = (struct metadata_response_metadata_response_broker){
            .node_id = nodes[i].node_id,
            .host = nodes[i].host,
            .port = nodes[i].port,
            .rack = nodes[i].rack};
    }
}

static void encode(struct request *request)
{
    const struct metadata_request *message = request->message;
    struct metadata_state *state = request->state;
    struct metadata_response *response = &state->response;
    *response = metadata_response_default;
    add_brokers(request, response);
    response->cluster_id = view_text(request->home->broker->cluster_id);
    response->controller_id = node_endpoint_controller(request);
    if (message->include_cluster_authorized_operations) {
        response->cluster_authorized_operations =
            request_authorized_operations(request, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    if (asks_for_all(request)) {
        metadata_each_topic(request->home->metadata, add_if_visible, request);
    } else {
        add_asked(request);
    }
    request_encode(request, response);
}

static void add_word(struct buffer *key, uint64_t word)
{
    buffer_append(key, &word, sizeof word);
}

/* Everything that a response with all topics depends on. It has the sender's rights and not its
 * name, so users with equal rights share a response. */
static struct buffer listing_key(struct request *request)
{
    const struct metadata_request *message = request->message;
    const struct metadata_cache *metadata = request->home->metadata;
    const struct broker *broker = request->home->broker;
    struct buffer key = {0};
    add_word(&key, metadata->version);
    add_word(&key, (uint64_t)request->api_version);
    add_word(&key, (uintptr_t)request->connection->listener);
    add_word(&key, (uint64_t)node_endpoint_controller(request));
    add_word(&key, message->include_topic_authorized_operations);
    add_word(&key, message->include_cluster_authorized_operations
                       ? (uint64_t)request_authorized_operations(request, ACL_CLUSTER,
                                                                 ACL_CLUSTER_NAME)
                       : UINT64_MAX);
    for (int32_t i = 0; i < metadata->cluster->broker_count; i++) {
        add_word(&key, reach_is_serving(broker, metadata->cluster->brokers[i].id));
    }
    const struct topic_image *topic;
    uint32_t cursor = 0;
    while ((topic = topic_index_next(&metadata->topics_by_id, &cursor)) != NULL) {
        if (!is_visible(request, topic->name)) {
            continue;
        }
        add_word(&key, cursor);
        if (message->include_topic_authorized_operations) {
            add_word(&key,
                     (uint64_t)request_authorized_operations(request, ACL_TOPIC, topic->name));
        }
        for (uint32_t g = 0; g < topic->group_count; g++) {
            struct group_leader leader = directory_get(broker->directory, topic->groups[g].id);
            add_word(&key, (uint64_t)(uint32_t)leader.leader << 32 | (uint32_t)leader.epoch);
            add_word(&key, directory_lag(broker->directory, topic->groups[g].id));
        }
    }
    return key;
}

/* Other threads change leaders meanwhile, and such a response does not belong to its key. */
static struct shared_body *encode_listing(struct request *request, struct buffer *key)
{
    encode(request);
    if (request->silent || request->answer.length < RESPONSE_LARGE_BYTES) {
        return NULL;
    }
    struct buffer after = listing_key(request);
    bool is_unchanged = view_equal(buffer_view(key), buffer_view(&after));
    buffer_free(&after);
    return is_unchanged ? shared_body_add(request->home, key, request_answer_body(request),
                                          buffer_view(&request->error_codes))
                        : NULL;
}

static void answer(struct request *request)
{
    struct shared_body *body = NULL;
    if (asks_for_all(request)) {
        struct buffer key = listing_key(request);
        body = shared_body_find(request->home, buffer_view(&key));
        if (body == NULL) {
            body = encode_listing(request, &key);
        }
        buffer_free(&key);
    } else {
        encode(request);
    }
    if (body != NULL) {
        request_answer_shared(request, body);
    } else {
        request_go_home(request, request->home);
    }
}

static bool is_electing(const struct request *request, const struct topic_image *topic)
{
    for (uint32_t g = 0; topic != NULL && g < topic->group_count; g++) {
        if (leader_is_coming(request, &topic->groups[g])) {
            return is_visible(request, topic->name);
        }
    }
    return false;
}

static bool is_any_topic_electing(const struct request *request)
{
    struct metadata_state *state = request->state;
    const struct metadata_cache *metadata = request->home->metadata;
    const struct topic_image *topic = metadata_topic_by_id(metadata, state->electing_topic);
    uint32_t cursor = 0;
    while (!is_electing(request, topic)) {
        topic = topic_index_next(&metadata->topics_by_id, &cursor);
        if (topic == NULL) {
            return false;
        }
    }
    state->electing_topic = topic->id;
    return true;
}

/* In Kafka a partition has a leader from its creation, and KafkaJS cannot list topics while one has
 * none. So every request waits after a creation. Only requests that name topics wait for a
 * failover. */
static bool lacks_leader(struct request *request)
{
    const struct metadata_request *message = request->message;
    bool has_new_groups = clock_monotonic_ms() < request->home->metadata->new_groups_until_ms;
    if (asks_for_all(request)) {
        return has_new_groups && is_any_topic_electing(request);
    }
    bool may_wait = has_new_groups || peers_any(request->home->broker);
    for (int32_t i = 0; may_wait && i < message->topics_count; i++) {
        if (is_electing(request, find_asked(request, &message->topics[i]))) {
            return true;
        }
    }
    return false;
}

static void created(struct auto_create *create)
{
    struct metadata_state *state = container_of(create, struct metadata_state, create);
    state->wait.request = create->request;
    state->wait.lacks_leader = lacks_leader;
    state->wait.go = answer;
    leader_wait_begin(&state->wait);
}

void metadata_handle(struct request *request)
{
    const struct metadata_request *message = request->message;
    struct metadata_state *state = request_take(request, 1, sizeof *state);
    assert(request->message != NULL);
    request->state = state;
    auto_create_begin(&state->create, request);
    state->is_by_id = names_an_id(message);
    if (!asks_for_all(request) && !state->is_by_id && may_create(request)) {
        struct name_set seen;
        name_set_init(&seen, (size_t)message->topics_count, &request->arena);
        for (int32_t i = 0; i < message->topics_count; i++) {
            struct view name = message->topics[i].name;
            if (name.data != NULL && metadata_topic(request->home->metadata, name) == NULL &&
                is_visible(request, name) &&
                (may_create_any(request) ||
                 request_may_quietly(request, request->home, ACL_CREATE, ACL_TOPIC, name)) &&
                name_set_add(&seen, name) && !declared_topics_claim(request->home->broker, name)) {
                auto_create_add(&state->create, name);
            }
        }
    }
    auto_create_go(&state->create, created);
}
