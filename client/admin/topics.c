/* Topic operations. */
#include "client/admin/topics.h"

#include <assert.h>
#include <string.h>

#include "io/clock.h"
#include "messages/create_partitions.h"
#include "messages/create_topics.h"
#include "messages/delete_topics.h"
#include "messages/describe_topic_partitions.h"

enum { LAST_DELETE_TOPICS_BY_NAME = 5, PROPAGATION_WAIT_MS = 2000 };

bool admin_list_topics(struct client *client, struct arena *arena, bool includes_internal,
                       struct strings *names)
{
    struct topic_infos topics;
    if (!client_fetch_topics(client, NULL, arena, &topics)) {
        return false;
    }
    *names = (struct strings){0};
    EACH(topic, topics) {
        if (includes_internal || !topic->is_internal) {
            strings_add(arena, names, topic->name);
        }
    }
    return true;
}

static bool check_topics(struct client *client, struct strings names, struct topic_infos topics)
{
    assert(topics.count >= 0);
    EACH(name, names) {
        const struct topic_info *topic = ARRAY_FIND(topics, *name);
        if (!client_check(client,
                          topic != NULL ? topic->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                          VIEW_NULL)) {
            return false;
        }
    }
    return true;
}

bool admin_describe_topics(struct client *client, struct arena *arena, struct strings names,
                           struct topic_infos *topics)
{
    return client_fetch_topics(client, &names, arena, topics) &&
           check_topics(client, names, *topics);
}

/* Returns the number of partitions in the page. A topic may continue from the previous page. */
static int32_t add_page(struct arena *arena, const struct describe_topic_partitions_response *page,
                        struct topic_infos *topics)
{
    int32_t added = 0;
    EACH_FIELD(topic, page->topics) {
        if (topics->count == 0 || !view_is(topic->name, topics->items[topics->count - 1].name)) {
            *ARRAY_PUSH(arena, *topics) =
                (struct topic_info){text_of(arena, topic->name), topic->topic_id,
                                    topic->is_internal, topic->error_code};
        }
        struct topic_info *info = &topics->items[topics->count - 1];
        EACH_FIELD(partition, topic->partitions) {
            *ARRAY_PUSH(arena, info->partitions) = (struct partition_info){
                .index = partition->partition_index,
                .leader = partition->leader_id,
                .leader_epoch = partition->leader_epoch,
                .replicas = INTS_OF(partition->replica_nodes),
                .isr = INTS_OF(partition->isr_nodes),
                .offline = INTS_OF(partition->offline_replicas),
                .has_elr = true,
                .elr = INTS_OF(partition->eligible_leader_replicas),
                .last_known_elr = INTS_OF(partition->last_known_elr),
            };
            added++;
        }
        ARRAY_SORT(info->partitions, client_compare_ids);
    }
    return added;
}

/* Whether the next cursor lies behind the current one, so that paging ends. */
static bool advances(const struct describe_topic_partitions_request_cursor *current,
                     const struct describe_topic_partitions_response_cursor *next)
{
    int order = view_compare(next->topic_name, current->topic_name);
    return order > 0 || (order == 0 && next->partition_index > current->partition_index);
}

bool admin_describe_topics_paged(struct client *client, struct arena *arena, struct strings names,
                                 int32_t page_size, struct topic_infos *topics)
{
    struct describe_topic_partitions_request request = {.response_partition_limit = page_size};
    struct describe_topic_partitions_request_cursor cursor = {VIEW_EMPTY, -1};
    struct describe_topic_partitions_response page;
    *topics = (struct topic_infos){0};
    EACH(name, names) {
        ADMIN_PUSH(arena, request.topics)->name = view_text(*name);
    }
    while (names.count > 0) {
        if (!client_request(client, TO_ANY, API_DESCRIBE_TOPIC_PARTITIONS, &request, arena,
                            &page)) {
            return client_failure(client).code == KAFKA_UNSUPPORTED_VERSION &&
                   admin_describe_topics(client, arena, names, topics);
        }
        int32_t added = add_page(arena, &page, topics);
        if (page.next_cursor == NULL) {
            break;
        }
        if (added == 0 || !advances(&cursor, page.next_cursor)) {
            return client_check(client, FAILURE_PROTOCOL,
                                VIEW_LITERAL("The DescribeTopicPartitions cursor does not move."));
        }
        cursor.topic_name = page.next_cursor->topic_name;
        cursor.partition_index = page.next_cursor->partition_index;
        request.cursor = &cursor;
    }
    ARRAY_SORT(*topics, array_compare_names);
    return check_topics(client, names, *topics);
}

/* The controller responds before the brokers have applied a change, and a script's next command
 * starts within milliseconds. Waits briefly until the topic has that many partitions (0: is gone);
 * the change is committed either way. */
static void await_propagation(struct client *client, struct arena *arena, const char *name,
                              int32_t partitions)
{
    assert(partitions >= 0);
    struct retry retry = {clock_monotonic_ms() + PROPAGATION_WAIT_MS, 1};
    struct topic_infos topics;
    bool auto_creates = client_settings(client)->auto_creates_topics;
    client_settings(client)->auto_creates_topics = false;
    while (client_fetch_topics_once(client, &(struct strings){&name, 1}, retry.deadline, arena,
                                    &topics) &&
           topics.count == 1 && topics.items[0].error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        int32_t found = topics.items[0].partitions.count;
        if (partitions > 0 ? found >= partitions : found == 0) {
            break;
        }
        client_check(client, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, VIEW_NULL);
        if (!client_backoff(client, &retry)) {
            break;
        }
    }
    client_settings(client)->auto_creates_topics = auto_creates;
}

int32_t admin_replication_factor(const struct topic_info *topic)
{
    int32_t min = 0;
    EACH(partition, topic->partitions) {
        min = min == 0 || partition->replicas.count < min ? partition->replicas.count : min;
    }
    return min;
}

static struct create_topics_request_creatable_topic creation_of(struct arena *arena,
                                                                const struct new_topic *topic)
{
    assert(topic->assignment.count == 0 ||
           (topic->partitions == -1 && topic->replication_factor == -1));
    struct create_topics_request_creatable_topic entry = {view_text(topic->name), topic->partitions,
                                                          topic->replication_factor};
    entry.may_have_fewer = topic->may_have_fewer;
    for (int32_t i = 0; i < topic->assignment.count; i++) {
        struct ints replicas = topic->assignment.items[i];
        *ADMIN_PUSH(arena, entry.assignments) =
            (struct create_topics_request_creatable_replica_assignment){i, replicas.items,
                                                                        replicas.count};
    }
    EACH(config, topic->configs) {
        *ADMIN_PUSH(arena, entry.configs) = (struct create_topics_request_creatable_topic_config){
            view_text(config->key), view_text(config->value)};
    }
    return entry;
}

/* A broker applies the changes in their order, so the last one is the one to wait for. -1: none. */
static int32_t last_success(const struct list_result *results, int32_t count)
{
    while (count > 0 && results[count - 1].failure.code != KAFKA_NONE) {
        count--;
    }
    return count - 1;
}

struct list_result *admin_create_topics(struct client *client, struct arena *arena,
                                        const struct new_topic *topics, int32_t count)
{
    struct create_topics_request request = {.timeout_ms =
                                                client_settings(client)->request_timeout_ms,
                                            .validate_only = count > 0 && topics->validates_only};
    EACH_OF(topic, topics, count) {
        *ADMIN_PUSH(arena, request.topics) = creation_of(arena, topic);
    }
    struct list_result *results = admin_call_list(
        client, arena, TO_CONTROLLER, (struct channel_request){API_CREATE_TOPICS, &request});
    int32_t last = last_success(results, count);
    if (last >= 0 && !request.validate_only) {
        await_propagation(client, arena, topics[last].name, 1);
    }
    return results;
}

bool admin_create_topic(struct client *client, struct arena *arena, const struct new_topic *topic)
{
    return admin_check_list(client, admin_create_topics(client, arena, topic, 1), 1);
}

struct list_result *admin_grow_topics(struct client *client, struct arena *arena,
                                      const struct topic_growth *topics, int32_t count)
{
    struct create_partitions_request request = {.timeout_ms =
                                                    client_settings(client)->request_timeout_ms};
    for (int32_t at = 0; at < count; at++) {
        const struct topic_growth *topic = &topics[at];
        struct create_partitions_request_create_partitions_topic entry = {
            view_text(topic->name), topic->total,
            .assignments_count = topic->added != NULL ? 0 : -1};
        for (int32_t i = 0; topic->added != NULL && i < topic->added->count; i++) {
            struct ints replicas = topic->added->items[i];
            *ADMIN_PUSH(arena, entry.assignments) =
                (struct create_partitions_request_create_partitions_assignment){replicas.items,
                                                                                replicas.count};
        }
        *ADMIN_PUSH(arena, request.topics) = entry;
    }
    struct list_result *results = admin_call_list(
        client, arena, TO_CONTROLLER, (struct channel_request){API_CREATE_PARTITIONS, &request});
    int32_t last = last_success(results, count);
    if (last >= 0 && topics[last].total > 0) {
        await_propagation(client, arena, topics[last].name, topics[last].total);
    }
    return results;
}

bool admin_create_partitions(struct client *client, struct arena *arena, const char *topic,
                             int32_t total)
{
    const struct topic_growth growth = {topic, total};
    return admin_check_list(client, admin_grow_topics(client, arena, &growth, 1), 1);
}

struct list_result *admin_delete_topics(struct client *client, struct arena *arena,
                                        struct strings names)
{
    const struct delete_topics_request request = {.topic_names = text_views(arena, names),
                                                  .topic_names_count = names.count,
                                                  .timeout_ms =
                                                      client_settings(client)->request_timeout_ms};
    struct list_result *results =
        admin_call_list(client, arena, TO_CONTROLLER,
                        (struct channel_request){API_DELETE_TOPICS, &request,
                                                 .max_version = LAST_DELETE_TOPICS_BY_NAME});
    int32_t last = last_success(results, names.count);
    if (last >= 0) {
        await_propagation(client, arena, names.items[last], 0);
    }
    return results;
}
