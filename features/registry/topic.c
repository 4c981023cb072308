/* Metadata, ListOffsets, CreateTopics and Produce for partition 0. */
#include "features/registry/topic.h"

#include <assert.h>

#include "client/admin/configs.h"
#include "client/admin/groups.h"
#include "client/admin/topics.h"
#include "client/admin/offsets.h"
#include "client/records/batch_append.h"
#include "io/clock.h"
#include "messages/list_offsets.h"
#include "messages/metadata.h"
#include "protocol/records.h"

#define PROTECTION_KEY "ottla.deletion.protection.enable"

enum { POLL_TIMEOUT_MS = 1000 };

static bool list_offset(struct client *client, const char *topic, int64_t timestamp,
                        uint64_t deadline, int64_t *offset)
{
    struct list_offsets_request_list_offsets_partition partition = {.current_leader_epoch = -1,
                                                                    .timestamp = timestamp};
    struct list_offsets_request_list_offsets_topic wanted = {
        .name = view_text(topic), .partitions = &partition, .partitions_count = 1};
    const struct list_offsets_request request = {
        .replica_id = -1, .topics = &wanted, .topics_count = 1, .timeout_ms = POLL_TIMEOUT_MS};
    struct list_offsets_response response;
    struct arena arena;
    assert(timestamp == ADMIN_LATEST || timestamp == ADMIN_EARLIEST);
    array_arena_init(&arena);
    const struct call call = {
        TO_LEADER(topic, 0), {API_LIST_OFFSETS, &request, 1}, &response, &arena};
    bool is_done = client_call_once(client, &call, deadline) &&
                   client_check_results(client, response.topics_count, 1) &&
                   client_check_results(client, response.topics->partitions_count, 1) &&
                   client_check(client, response.topics->partitions->error_code, VIEW_NULL);
    *offset = is_done && response.topics->partitions->offset > 0
                  ? response.topics->partitions->offset
                  : 0;
    arena_free(&arena);
    return is_done;
}

/* One broker's metadata can lag behind the creation of a topic that already has records. A broker
 * that does not respond in time may know it. */
static bool is_known_to_any_broker(struct client *client, const char *topic, uint64_t deadline)
{
    struct metadata_request_metadata_request_topic wanted = {.name = view_text(topic)};
    const struct metadata_request request = {.topics = &wanted, .topics_count = 1};
    struct metadata_response response;
    struct cluster_info cluster = {0};
    struct arena arena;
    array_arena_init(&arena);
    bool is_known = !client_cluster(client, &arena, &cluster);
    EACH(node, cluster.nodes) {
        const struct call call = {TO_NODE(node->id), {API_METADATA, &request}, &response, &arena};
        if (is_known || clock_monotonic_ms() >= deadline) {
            is_known = true;
        } else if (client_call_once(client, &call, clock_monotonic_ms() + POLL_TIMEOUT_MS)) {
            is_known = response.topics_count == 1 &&
                       response.topics->error_code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            is_known = client_failure(client).code == KAFKA_REQUEST_TIMED_OUT;
        }
    }
    arena_free(&arena);
    return is_known;
}

static bool find_end_once(struct client *client, const char *topic, uint64_t deadline,
                          struct topic_end *end)
{
    const struct topic_info *info = client_topic(client, topic, deadline);
    *end = (struct topic_end){info != NULL};
    if (info == NULL) {
        return client_failure(client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
               (!is_known_to_any_broker(client, topic, deadline) ||
                client_check(client, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL));
    }
    if (info->partitions.count > 1) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                           "It has %d partitions, and must have one.", info->partitions.count);
    }
    end->id = info->id;
    return list_offset(client, topic, ADMIN_LATEST, deadline, &end->offset);
}

bool topic_find_end(struct client *client, const char *topic, struct topic_end *end)
{
    struct retry retry = client_retry_start(client);
    assert(!client_settings(client)->auto_creates_topics);
    while (!find_end_once(client, topic, retry.deadline, end)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

bool topic_find_start(struct client *client, const char *topic, int64_t *offset)
{
    struct retry retry = client_retry_start(client);
    while (!list_offset(client, topic, ADMIN_EARLIEST, retry.deadline, offset)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

/* Kafka does not lower the factor itself. It also counts the brokers that are down, so the highest
 * factor is tried first. */
bool topic_create(struct client *client, const struct registry_settings *settings)
{
    struct new_topic topic = {settings->topic, 1, (int16_t)settings->replication_factor,
                              .may_have_fewer = true};
    struct arena arena;
    bool is_done;
    assert(topic.replication_factor > 0);
    array_arena_init(&arena);
    props_set(&arena, &topic.configs, "cleanup.policy", "compact");
    if (settings->client == NULL) {
        props_set(&arena, &topic.configs, PROTECTION_KEY, "true");
    }
    do {
        is_done = admin_create_topic(client, &arena, &topic) ||
                  client_failure(client).code == KAFKA_TOPIC_ALREADY_EXISTS;
    } while (!is_done && client_failure(client).code == KAFKA_INVALID_REPLICATION_FACTOR &&
             --topic.replication_factor > 0);
    arena_free(&arena);
    return is_done;
}

/* A broker's own registry protects a topic that another has created, unless that has the key. */
static bool protect(struct client *client, struct arena *arena, const struct resource_config *topic)
{
    struct prop setting = {PROTECTION_KEY, "true"};
    const struct admin_config *entry =
        array_find_name(topic->entries.items, topic->entries.count, sizeof *entry, PROTECTION_KEY);
    return (entry != NULL && entry->source == ADMIN_SOURCE_TOPIC) ||
           admin_alter_config(client, arena, ADMIN_TOPIC, topic->name, (struct props){&setting, 1},
                              (struct strings){0});
}

static bool check_configs(struct client *client, struct arena *arena,
                          const struct registry_settings *settings)
{
    const char *topic = settings->topic;
    struct resource_configs configs;
    if (!admin_describe_configs(client, arena, ADMIN_TOPIC, (struct strings){&topic, 1}, false,
                                &configs)) {
        return false;
    }
    const char *policy =
        configs.count == 1 ? admin_config_value(configs.items, "cleanup.policy") : NULL;
    if (policy != NULL && !same_text(policy, "compact")) {
        return failure_set(
            client_last_failure(client), KAFKA_POLICY_VIOLATION,
            "The topic %s has cleanup.policy=%s, which would delete schemas. Set it to compact.",
            topic, policy);
    }
    return policy == NULL || settings->client != NULL || protect(client, arena, configs.items);
}

/* Without the offsets topic there is no group, and asking for one would create that topic. */
static bool check_group(struct client *client, struct arena *arena, const char *id)
{
    if (client_topic(client, "__consumer_offsets", client_retry_start(client).deadline) == NULL &&
        client_failure(client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        return true;
    }
    const struct group_description group =
        *admin_describe_classic_groups(client, arena, (struct strings){&id, 1});
    if (!client_check_failure(client, group.failure)) {
        return client_failure(client).code == KAFKA_GROUP_ID_NOT_FOUND;
    }
    return group.members.count == 0 ||
           failure_set(client_last_failure(client), KAFKA_POLICY_VIOLATION,
                       "Another schema registry is active: the group '%s' has a member at %s. This "
                       "one is read-only until that one stops.",
                       id, group.members.items->host);
}

bool topic_check_writable(struct client *client, const struct registry_settings *settings)
{
    struct arena arena;
    array_arena_init(&arena);
    bool is_writable =
        check_group(client, &arena, settings->group) && check_configs(client, &arena, settings);
    arena_free(&arena);
    return is_writable;
}

bool topic_append(struct client *client, const char *topic, struct ticket ticket,
                  struct vector records)
{
    const struct record_header own = {VIEW_LITERAL(TOPIC_OWN_HEADER), VIEW_EMPTY};
    struct batch_builder builder;
    struct buffer batch = {0};
    assert(records.count > 1 && ticket.producer_id > 0 && ticket.sequence >= 0);
    batch_builder_start(&builder);
    builder.header.producer_id = ticket.producer_id;
    builder.header.producer_epoch = 0;
    builder.header.base_sequence = ticket.sequence;
    EACH_IN(const struct topic_record, record, records) {
        batch_builder_add(&builder, clock_wall_ms(), view_text(record->key),
                          view_text(record->value), &own, 1);
    }
    batch_builder_finish(&builder, 0, &batch);
    bool is_done = batch_append(client, topic, 0, buffer_view(&batch)) ||
                   client_failure(client).code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER ||
                   client_failure(client).code == KAFKA_DUPLICATE_SEQUENCE_NUMBER;
    buffer_free(&batch);
    return is_done;
}
