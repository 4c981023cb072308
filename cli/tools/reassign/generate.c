/* kafka-reassign-partitions: the current assignment, and a proposal for a new one. */
#include <assert.h>
#include <string.h>

#include "client/admin/configs.h"
#include "client/admin/plans/placement.h"
#include "cli/tools/reassign/actions.h"
#include "io/random.h"
#include "messages/extensions.h"

/* Fills in the log directories of the replicas on live brokers. */
static bool add_log_dirs(struct command *command, struct plan plan)
{
    struct cluster_info cluster;
    if (!client_cluster(command->client, command->arena, &cluster)) {
        return false;
    }
    EACH(entry, plan) {
        EACH(replica, entry->replicas) {
            bool is_live = client_find_node(cluster.nodes, *replica) != NULL;
            strings_add(command->arena, &entry->log_dirs, is_live ? "" : PLAN_ANY_LOG_DIR);
        }
    }
    struct log_moves replicas = reassign_log_moves(command->arena, plan);
    if (!reassign_find_logs(command, replicas)) {
        return false;
    }
    EACH(replica, replicas) {
        struct plan_entry *entry = ADMIN_FIND(plan, replica->key);
        assert(entry != NULL);
        for (int32_t i = 0; i < entry->replicas.count; i++) {
            if (entry->replicas.items[i] == replica->broker) {
                entry->log_dirs.items[i] =
                    replica->current != NULL ? replica->current : PLAN_ANY_LOG_DIR;
            }
        }
    }
    return true;
}

bool reassign_current_plan(struct command *command, struct strings topics,
                           const struct topic_partitions *keys, struct plan *plan)
{
    struct arena *arena = command->arena;
    struct last_failure *failure = client_last_failure(command->client);
    struct topic_infos infos;
    if (!client_fetch_topics(command->client, &topics, arena, &infos)) {
        return false;
    }
    *plan = (struct plan){0};
    EACH(topic, infos) {
        if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            return failure_set(failure, topic->error_code, "Topic %s not found.", topic->name);
        }
        if (!client_check(command->client, topic->error_code, VIEW_NULL)) {
            return false;
        }
        EACH(partition, topic->partitions) {
            struct topic_partition key = {topic->name, partition->index};
            if (keys == NULL || ADMIN_FIND(*keys, key) != NULL) {
                *ARRAY_PUSH(arena, *plan) = (struct plan_entry){key, 0, partition->replicas};
            }
        }
    }
    ARRAY_SORT(*plan, admin_compare_partitions);
    for (int32_t i = 0; keys != NULL && i < keys->count; i++) {
        if (ADMIN_FIND(*plan, keys->items[i]) == NULL) {
            return failure_set(failure, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                               "Unable to find partition: %s",
                               admin_partition_name(arena, keys->items[i]));
        }
    }
    return add_log_dirs(command, *plan);
}

/* The brokers of --broker-list; without their racks if those are to be ignored. */
static bool select_brokers(struct command *command, struct node_infos *brokers)
{
    assert(brokers->count == 0);
    struct last_failure *failure = client_last_failure(command->client);
    struct cluster_info cluster;
    struct ints ids;
    if (!text_to_ints(command->arena, options_value(command->options, "broker-list"), ',', &ids)) {
        return failure_set(failure, FAILURE_ARGUMENT,
                           "Error: --broker-list expects broker ids, as in 0,1,2");
    }
    int32_t listed = ids.count;
    ints_sort_unique(&ids);
    if (ids.count != listed) {
        return failure_set(failure, FAILURE_ARGUMENT,
                           "Error: Broker list contains duplicate entries");
    }
    if (!client_cluster(command->client, command->arena, &cluster)) {
        return false;
    }
    int32_t with_rack = 0;
    EACH(id, ids) {
        const struct node_info *node = client_find_node(cluster.nodes, *id);
        if (node == NULL) {
            command_error("WARN Broker %d is not a live broker and gets no replicas.", *id);
            continue;
        }
        bool has_rack = node->rack != NULL && !options_has(command->options, "disable-rack-aware");
        *ARRAY_PUSH(command->arena, *brokers) =
            (struct node_info){*id, .rack = has_rack ? node->rack : NULL};
        with_rack += has_rack;
    }
    return with_rack == 0 || with_rack == brokers->count ||
           failure_set(failure, FAILURE_ARGUMENT,
                       "Error: Not all brokers have rack information. Add --disable-rack-aware in "
                       "command line to make replica assignment without rack information.");
}

/* Only Ottla has partition groups, and this key. A client that may not describe the cluster gets
 * none, and could not execute a plan either. */
static bool describe_groups(struct command *command, struct resource_configs configs,
                            struct describe_placement_response *placement)
{
    return configs.count == 0 ||
           admin_config_value(&configs.items[0], "ottla.topic.partition.groups") == NULL ||
           client_request(command->client, TO_ANY, API_DESCRIBE_PLACEMENT,
                          &describe_placement_request_default, command->arena, placement);
}

/* Numbers the partition group of each partition, and returns the count of groups. */
static int32_t number_groups(const struct describe_placement_response *placement, struct plan topic,
                             int32_t *numbers)
{
    int32_t count = topic.count;
    for (int32_t p = 0; p < topic.count; p++) {
        numbers[p] = p;
    }
    for (int32_t t = 0; t < placement->topics_count; t++) {
        const struct describe_placement_response_topic *found = &placement->topics[t];
        bool is_topic = view_is(found->name, topic.items[0].key.topic);
        for (int32_t g = 0; is_topic && g < found->groups_count; g++) {
            count = found->groups_count;
            for (int32_t i = 0; i < found->groups[g].partitions_count; i++) {
                int32_t p = found->groups[g].partitions[i];
                if (p >= 0 && p < topic.count) {
                    numbers[p] = g;
                }
            }
        }
    }
    return count;
}

/* The partitions of a partition group get the same replicas. */
static bool propose_topic(struct command *command, struct node_infos brokers,
                          const struct describe_placement_response *placement, struct plan topic,
                          struct plan *proposal)
{
    assert(topic.count > 0);
    struct arena *arena = command->arena;
    int32_t replication_factor = topic.items[0].replicas.count;
    if (replication_factor < 1 || replication_factor > brokers.count) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "Error: The target replication factor of %d cannot be reached because "
                           "only %d broker(s) are registered.",
                           replication_factor, brokers.count);
    }
    int32_t *groups = ARRAY_NEW(arena, topic.count, int32_t);
    struct replica_lists lists =
        admin_place_replicas(arena, brokers, number_groups(placement, topic, groups),
                             replication_factor, (int32_t)random_below((uint64_t)brokers.count));
    struct strings any = {0};
    while (any.count < replication_factor) {
        strings_add(arena, &any, PLAN_ANY_LOG_DIR);
    }
    for (int32_t i = 0; i < topic.count; i++) {
        *ARRAY_PUSH(arena, *proposal) =
            (struct plan_entry){topic.items[i].key, 0, lists.items[groups[i] % lists.count], any};
    }
    return true;
}

bool reassign_generate(struct command *command)
{
    struct arena *arena = command->arena;
    const char *text = "";
    struct strings topics = {0};
    const char *error =
        plan_read_file(arena, options_value(command->options, "topics-to-move-json-file"), &text);
    error = error != NULL ? error : plan_parse_topics(arena, text, &topics);
    if (error != NULL) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT, "Error: %s",
                           error);
    }
    struct node_infos brokers = {0};
    struct resource_configs configs;
    struct plan current;
    struct plan proposal = {0};
    struct describe_placement_response placement = {0};
    if (!select_brokers(command, &brokers) ||
        !reassign_current_plan(command, topics, NULL, &current) ||
        !admin_describe_configs(command->client, arena, ADMIN_TOPIC, topics, false, &configs) ||
        !describe_groups(command, configs, &placement)) {
        return false;
    }
    for (int32_t first = 0, end = 0; first < current.count; first = end) {
        const char *name = current.items[first].key.topic;
        const struct resource_config *config = ARRAY_FIND(configs, name);
        while (end < current.count && strcmp(current.items[end].key.topic, name) == 0) {
            end++;
        }
        if (config != NULL &&
            !propose_topic(command, brokers, &placement,
                           (struct plan){&current.items[first], end - first}, &proposal)) {
            return false;
        }
    }
    printf("Current partition replica assignment\n%s\n\n"
           "Proposed partition reassignment configuration\n%s\n",
           plan_format(arena, current), plan_format(arena, proposal));
    return true;
}
