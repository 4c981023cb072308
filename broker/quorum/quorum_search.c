/* Whatever goes wrong, the next server is asked. First they are asked what the leader says, then
 * what they know themselves: where one of two voters lost its disk nobody leads before it is back.
 */
#include "broker/quorum/quorum_search.h"

#include <assert.h>

#include "base/buffer.h"
#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/topic_name.h"
#include "broker/node.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/early_question.h"
#include "broker/security/node_security.h"
#include "messages/api_keys.h"
#include "messages/describe_cluster.h"
#include "messages/describe_quorum.h"
#include "messages/errors.h"

enum { QUORUM_VERSION = 2 };

static bool ask_quorum(const struct early_target *target, struct buffer *bytes, struct view *body)
{
    struct describe_quorum_request_partition_data partition =
        describe_quorum_request_partition_data_default;
    struct describe_quorum_request_topic_data topic = describe_quorum_request_topic_data_default;
    struct describe_quorum_request request = describe_quorum_request_default;
    topic.topic_name = view_text(TOPIC_CLUSTER_METADATA);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.topics = &topic;
    request.topics_count = 1;
    const struct early_question question = {
        API_DESCRIBE_QUORUM, QUORUM_VERSION, &describe_quorum_request_type, &request};
    return early_question_ask(&question, target, bytes, body);
}

/* Room for so many voters; false when they are none, or too many. */
static bool make_room(struct arena *arena, int32_t count, struct quorum_list *found)
{
    bool is_sane = count >= 1 && count <= QUORUM_VOTER_LIMIT;
    found->voters = is_sane ? arena_take(arena, (size_t)count, sizeof *found->voters) : NULL;
    found->count = 0;
    return found->voters != NULL;
}

static void add_voter(struct arena *arena, struct quorum_list *found, int32_t node,
                      struct view host, int32_t port)
{
    assert(found->count < QUORUM_VOTER_LIMIT);
    if (node >= 0 && host.length > 0 && port > 0 && port <= UINT16_MAX) {
        found->voters[found->count++] = (struct quorum_voter){
            .node_id = node, .host = arena_copy(arena, host), .port = (uint16_t)port};
    }
}

/* Whom the answer names, as far as it does. */
static void read_quorum(struct view body, struct arena *arena, struct quorum_list *found)
{
    struct describe_quorum_response answer = describe_quorum_response_default;
    enum status status =
        message_decode(&describe_quorum_response_type, QUORUM_VERSION, &body, arena, &answer);
    bool is_good = status == STATUS_OK && answer.error_code == KAFKA_NONE &&
                   make_room(arena, answer.nodes_count, found);
    for (int32_t i = 0; i < answer.nodes_count && is_good; i++) {
        const struct describe_quorum_response_node *node = &answer.nodes[i];
        if (node->listeners_count > 0) {
            add_voter(arena, found, node->node_id, node->listeners[0].host,
                      node->listeners[0].port);
        }
    }
}

static void read_cluster(struct view body, struct arena *arena, struct quorum_list *found)
{
    struct describe_cluster_response answer = describe_cluster_response_default;
    enum status status = message_decode(&describe_cluster_response_type, EARLY_CLUSTER_VERSION,
                                        &body, arena, &answer);
    bool is_good = status == STATUS_OK && answer.error_code == KAFKA_NONE &&
                   make_room(arena, answer.brokers_count, found);
    for (int32_t i = 0; i < answer.brokers_count && is_good; i++) {
        const struct describe_cluster_response_describe_cluster_broker *node = &answer.brokers[i];
        add_voter(arena, found, node->broker_id, node->host, node->port);
    }
}

/* How a server may be asked who votes. */
struct question {
    bool (*ask)(const struct early_target *target, struct buffer *bytes, struct view *body);
    void (*read)(struct view body, struct arena *arena, struct quorum_list *found);
};

struct reading {
    const struct question *question;
    struct arena *arena;
    struct quorum_list *found;
};

static bool names_voters(void *context, struct view body)
{
    const struct reading *reading = context;
    reading->question->read(body, reading->arena, reading->found);
    return reading->found->count > 0;
}

static enum status ask(struct broker *broker, struct view server, const struct question *question,
                       struct quorum_list *found, struct buffer *failures)
{
    struct reading reading = {question, &broker->arena, found};
    struct early_target target = {.dial = node_security_dial_controller(broker->security),
                                  .accepts = names_voters,
                                  .context = &reading,
                                  .failures = failures};
    struct view body;
    struct buffer bytes = {0};
    found->count = 0;
    if (host_port_parse(server, &target.host, &target.port) &&
        question->ask(&target, &bytes, &body)) {
        log_info("cluster", "Bootstrap server %.*s reports a controller quorum of %d voters.",
                 VIEW_PRINT(server), found->count);
    }
    buffer_free(&bytes);
    return found->count > 0 ? STATUS_OK : STATUS_NOT_FOUND;
}

enum status quorum_search(struct broker *broker, struct quorum_list *found, struct buffer *failures)
{
    uint32_t count;
    const struct view *servers =
        config_list(broker->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    static const struct question questions[] = {{ask_quorum, read_quorum},
                                                {early_question_cluster, read_cluster}};
    assert(count > 0 && found != NULL);
    for (size_t k = 0; k < sizeof questions / sizeof *questions; k++) {
        failures->length = 0;
        for (uint32_t i = 0; i < count; i++) {
            if (!listeners_have(&broker->listeners, servers[i]) &&
                ask(broker, servers[i], &questions[k], found, failures) == STATUS_OK) {
                return STATUS_OK;
            }
        }
    }
    return STATUS_NOT_FOUND;
}
