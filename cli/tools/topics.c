/* kafka-topics. Like Kafka's tool, it reports a failed action on stdout. */
#include <assert.h>
#include <string.h>

#include "client/admin/configs.h"
#include "client/admin/replicas.h"
#include "client/admin/topics.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"
#include "client/util/pattern.h"

#define ACTIONS "list|describe|create|alter|delete"
#define PARTITION_FILTERS                                                          \
    "under-replicated-partitions|unavailable-partitions|under-min-isr-partitions|" \
    "at-min-isr-partitions"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"list", NULL, "List the topics."},
    {"describe", NULL, "Show the configuration and the partitions of topics."},
    {"create", NULL, "Create a topic."},
    {"alter", NULL, "Add partitions. Use kafka-configs to change the configuration."},
    {"delete", NULL, "Delete topics."},
    {"topic", "name", "The topic; a regular expression except with --create."},
    {"topic-id", "id", "The id of the topic.", 0, "describe"},
    {"partitions", "count", "The total number of partitions.", OPTION_INT32, "create|alter"},
    {"replication-factor", "count", "The number of replicas.", OPTION_INT32, "create"},
    {"replica-assignment", "1:2,2:3,...", "The brokers of each partition.", 0, "create|alter"},
    {"config", "key=value", "A configuration override.", OPTION_REPEATS, "create|alter"},
    {"delete-config", "key", "", OPTION_REPEATS | OPTION_HIDDEN},
    {"if-exists", NULL, "Succeed if no topic matches.", 0, "alter|delete|describe"},
    {"if-not-exists", NULL, "Succeed if the topic exists.", 0, "create"},
    {"exclude-internal", NULL, "Leave out internal topics.", 0, "list|describe"},
    {"under-replicated-partitions", NULL, "Only partitions with replicas outside the ISR.", 0,
     "describe"},
    {"unavailable-partitions", NULL, "Only partitions without a live leader.", 0, "describe"},
    {"under-min-isr-partitions", NULL, "Only partitions below min.insync.replicas.", 0, "describe"},
    {"at-min-isr-partitions", NULL, "Only partitions at min.insync.replicas.", 0, "describe"},
    {"topics-with-overrides", NULL, "Only topics with non-default configuration.", 0, "describe"},
    {"partition-size-limit-per-response", "count",
     "The partitions in one DescribeTopicPartitions response (default 2000).", OPTION_INT32},
    {0},
};

static bool reject(struct command *command, const char *message)
{
    assert(message != NULL);
    client_check(command->client, FAILURE_ARGUMENT, view_text(message));
    return false;
}

/* The topics that match --topic, or all. */
static bool select_topics(struct command *command, bool must_exist, struct strings *names)
{
    struct arena *arena = command->arena;
    const char *filter = options_value(command->options, "topic");
    if (!admin_list_topics(command->client, arena,
                           !options_has(command->options, "exclude-internal"), names)) {
        return false;
    }
    if (filter == NULL) {
        return true;
    }
    const char *error = pattern_select_java(arena, pattern_of_topic_filter(arena, filter),
                                            PATTERN_TOOL_STEPS, *names, names);
    if (error == NULL && names->count == 0 && filter[0] != '\0' && must_exist &&
        !options_has(command->options, "if-exists")) {
        error = text_format(arena, "Topic '%s' does not exist as expected", filter);
    }
    return error == NULL || reject(command, error);
}

static bool list_topics(struct command *command)
{
    struct strings names;
    if (!select_topics(command, false, &names)) {
        return false;
    }
    puts(strings_join(command->arena, names, "\n"));
    return true;
}

static bool parse_assignment(struct command *command, struct replica_lists *assignment)
{
    struct arena *arena = command->arena;
    const char *text = options_value(command->options, "replica-assignment");
    struct strings partitions = text_split(arena, text != NULL ? text : "", ',');
    *assignment = (struct replica_lists){0};
    for (int32_t i = 0; i < partitions.count; i++) {
        struct ints *replicas = ARRAY_PUSH(arena, *assignment);
        if (!text_to_ints(arena, partitions.items[i], ':', replicas) || replicas->count == 0) {
            return reject(command, text_format(arena,
                                               "Invalid replica list \"%s\": expected "
                                               "broker ids separated by colons",
                                               partitions.items[i]));
        }
        for (int32_t k = 1; k < replicas->count; k++) {
            if (ints_contain((struct ints){replicas->items, k}, replicas->items[k])) {
                return reject(command, text_format(arena,
                                                   "Partition replica lists may not "
                                                   "contain duplicate entries: %d",
                                                   replicas->items[k]));
            }
        }
        if (replicas->count != assignment->items[0].count) {
            return reject(command,
                          text_format(arena, "Partition %d has different replication factor: [%s]",
                                      i, ints_join(arena, *replicas, ", ")));
        }
    }
    return true;
}

static bool parse_configs(struct command *command, struct props *configs)
{
    struct strings pairs = options_values(command->options, "config");
    EACH(pair, pairs) {
        struct strings parts = text_split(command->arena, *pair, '=');
        if (parts.count != 2) {
            return reject(command, "requirement failed: Invalid topic config: all configs to be "
                                   "added must be in the format \"key=val\".");
        }
        props_set(command->arena, configs, parts.items[0], parts.items[1]);
    }
    return true;
}

static bool create_topic(struct command *command)
{
    assert(options_has(command->options, "topic"));
    const struct options *options = command->options;
    struct new_topic topic = {options_value(options, "topic")};
    if (!parse_assignment(command, &topic.assignment) || !parse_configs(command, &topic.configs)) {
        return false;
    }
    if (strpbrk(topic.name, "._") != NULL) {
        puts("WARNING: Due to limitations in metric names, topics with a period ('.') or "
             "underscore ('_') could collide. To avoid issues it is best to use either, but not "
             "both.");
    }
    int64_t replication_factor = options_number(options, "replication-factor", 1);
    if (replication_factor < 1 || replication_factor > INT16_MAX) {
        return reject(command, "The replication factor must be between 1 and 32767 inclusive");
    }
    if (options_number(options, "partitions", 1) < 1) {
        return reject(command, "The partitions must be greater than 0");
    }
    topic.partitions = (int32_t)options_number(options, "partitions", -1);
    topic.replication_factor = (int16_t)options_number(options, "replication-factor", -1);
    if (!admin_create_topic(command->client, command->arena, &topic)) {
        return client_failure(command->client).code == KAFKA_TOPIC_ALREADY_EXISTS &&
               options_has(options, "if-not-exists");
    }
    printf("Created topic %s.\n", topic.name);
    return true;
}

static bool alter_topics(struct command *command)
{
    assert(options_has(command->options, "partitions"));
    struct replica_lists assignment;
    struct strings names;
    struct topic_infos topics;
    if (!parse_assignment(command, &assignment) || !select_topics(command, true, &names) ||
        !admin_describe_topics(command->client, command->arena, names, &topics)) {
        return false;
    }
    int32_t total = (int32_t)options_number(command->options, "partitions", 0);
    struct topic_growth *growths = ARRAY_NEW(command->arena, topics.count, struct topic_growth);
    EACH(topic, topics) {
        struct replica_lists *added = ARRAY_NEW(command->arena, 1, struct replica_lists);
        EACH(replicas, assignment) {
            if (replicas - assignment.items >= topic->partitions.count) {
                *ARRAY_PUSH(command->arena, *added) = *replicas;
            }
        }
        growths[topic - topics.items] =
            (struct topic_growth){topic->name, total, assignment.count > 0 ? added : NULL};
    }
    return admin_check_list(
        command->client, admin_grow_topics(command->client, command->arena, growths, topics.count),
        topics.count);
}

static bool delete_topics(struct command *command)
{
    assert(options_has(command->options, "topic"));
    struct strings names;
    return select_topics(command, true, &names) &&
           admin_check_list(command->client,
                            admin_delete_topics(command->client, command->arena, names),
                            names.count);
}

struct description {
    struct command *command;
    struct cluster_info cluster;
    struct reassignments reassignments;
};

static const struct reassignment *reassignment_of(const struct description *description,
                                                  const struct topic_info *topic,
                                                  const struct partition_info *partition)
{
    struct topic_partition key = {topic->name, partition->index};
    return ADMIN_FIND(description->reassignments, key);
}

/* Replicas that a reassignment is adding do not count. */
static int32_t replication_factor_of(const struct partition_info *partition,
                                     const struct reassignment *reassignment)
{
    assert(reassignment == NULL || reassignment->key.partition == partition->index);
    EACH(replica, partition->replicas) {
        if (reassignment != NULL && (ints_contain(reassignment->adding, *replica) ||
                                     ints_contain(reassignment->removing, *replica))) {
            return reassignment->replicas.count - reassignment->adding.count;
        }
    }
    return partition->replicas.count;
}

static void print_topic(const struct description *description, const struct topic_info *topic,
                        const struct resource_config *config)
{
    assert(strcmp(topic->name, config->name) == 0);
    struct arena *arena = description->command->arena;
    struct strings overrides = {0};
    EACH(entry, config->entries) {
        if (entry->source != ADMIN_SOURCE_DEFAULT) {
            strings_add(arena, &overrides,
                        text_format(arena, "%s=%s", entry->name,
                                    entry->value != NULL ? entry->value : "null"));
        }
    }
    if (overrides.count == 0 &&
        options_has(description->command->options, "topics-with-overrides")) {
        return;
    }
    const struct partition_info *first = topic->partitions.items;
    printf("Topic: %s", topic->name);
    if (!uuid_is_zero(topic->id)) {
        printf("\tTopicId: %s", text_uuid(arena, topic->id));
    }
    printf("\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", topic->partitions.count,
           first != NULL ? replication_factor_of(first, reassignment_of(description, topic, first))
                         : 0,
           strings_join(arena, overrides, ","));
}

static void print_partition(const struct description *description, const struct topic_info *topic,
                            const struct partition_info *partition, int32_t min_isr)
{
    struct arena *arena = description->command->arena;
    const struct options *options = description->command->options;
    const struct reassignment *reassignment = reassignment_of(description, topic, partition);
    bool has_leader = client_find_node(description->cluster.nodes, partition->leader) != NULL;
    int32_t isr = partition->isr.count;
    if (options_has(options, PARTITION_FILTERS) &&
        !(options_has(options, "under-replicated-partitions") &&
          isr < replication_factor_of(partition, reassignment)) &&
        !(options_has(options, "unavailable-partitions") && !has_leader) &&
        !(options_has(options, "under-min-isr-partitions") && (!has_leader || isr < min_isr)) &&
        !(options_has(options, "at-min-isr-partitions") && isr == min_isr)) {
        return;
    }
    printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", topic->name,
           partition->index, has_leader ? text_number(arena, partition->leader) : "none",
           ints_join(arena, partition->replicas, ","), ints_join(arena, partition->isr, ","));
    if (reassignment != NULL) {
        printf("\tAdding Replicas: %s\tRemoving Replicas: %s",
               ints_join(arena, reassignment->adding, ","),
               ints_join(arena, reassignment->removing, ","));
    }
    printf("\tElr: %s\tLastKnownElr: %s\n",
           partition->has_elr ? ints_join(arena, partition->elr, ",") : "N/A",
           partition->has_elr ? ints_join(arena, partition->last_known_elr, ",") : "N/A");
}

/* The topic of --topic-id if that is given and not zero, otherwise those of --topic. */
static bool fetch_described(struct command *command, struct strings *names,
                            struct topic_infos *topics)
{
    assert(names->count == 0 && topics->count == 0);
    struct arena *arena = command->arena;
    const struct options *options = command->options;
    const char *text = options_value(options, "topic-id");
    struct uuid id = {{0}};
    if (text != NULL && uuid_parse(view_text(text), &id) != STATUS_OK) {
        return reject(command, text_format(arena,
                                           "Input string `%s` is not a topic id: expected "
                                           "22 characters of base64",
                                           text));
    }
    if (uuid_is_zero(id)) {
        int64_t page = options_number(options, "partition-size-limit-per-response", 2000);
        return select_topics(command, true, names) &&
               admin_describe_topics_paged(command->client, arena, *names, (int32_t)page, topics);
    }
    struct topic_infos all;
    if (!client_fetch_topics(command->client, NULL, arena, &all)) {
        return false;
    }
    EACH(topic, all) {
        if (uuid_equal(topic->id, id) &&
            !(topic->is_internal && options_has(options, "exclude-internal"))) {
            strings_add(arena, names, topic->name);
            *topics = (struct topic_infos){topic, 1};
            break;
        }
    }
    return names->count > 0 || options_has(options, "if-exists") ||
           reject(command, text_format(arena, "TopicId '%s' does not exist as expected", text));
}

static bool describe_topics(struct command *command)
{
    struct client *client = command->client;
    struct arena *arena = command->arena;
    struct description description = {command};
    struct strings names = {0};
    struct topic_infos topics = {0};
    struct resource_configs configs;
    if (!fetch_described(command, &names, &topics) ||
        !admin_describe_configs(client, arena, ADMIN_TOPIC, names, false, &configs) ||
        !client_cluster(client, arena, &description.cluster)) {
        return false;
    }
    if (names.count > 0 && !admin_list_reassignments(client, arena, &description.reassignments) &&
        client_failure(client).code != KAFKA_UNSUPPORTED_VERSION &&
        client_failure(client).code != KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        return false;
    }
    EACH(name, names) {
        const struct topic_info *topic = ARRAY_FIND(topics, *name);
        const struct resource_config *config = ARRAY_FIND(configs, *name);
        assert(topic != NULL && config != NULL);
        if (!client_check(client, config->failure.code, view_text(config->failure.message))) {
            return false;
        }
        const char *value = admin_config_value(config, "min.insync.replicas");
        int32_t min_isr;
        if (value == NULL || !text_to_int32(value, &min_isr)) {
            min_isr = 1;
        }
        if (!options_has(command->options, PARTITION_FILTERS)) {
            print_topic(&description, topic, config);
        }
        if (!options_has(command->options, "topics-with-overrides")) {
            EACH(partition, topic->partitions) {
                print_partition(&description, topic, partition, min_isr);
            }
        }
    }
    return true;
}

/* Returns an error message, or null. */
static const char *check_options(const struct options *options)
{
    if (options_count(options, ACTIONS) != 1) {
        return "Command must include exactly one action: --list, --describe, --create, --alter or "
               "--delete";
    }
    if (options_count(options, "describe|if-exists") == 2 &&
        !options_has(options, "topic|topic-id")) {
        return "--topic or --topic-id is required to describe a topic";
    }
    if (!options_has(options, "list|describe|topic")) {
        return "Missing required argument \"[topic]\"";
    }
    if (options_count(options, "alter|config") == 2) {
        return "--alter does not take --config. To alter topic configurations, use kafka-configs "
               "--alter --topic NAME --add-config KEY=VALUE.";
    }
    if (options_has(options, "alter") && !options_has(options, "partitions")) {
        return "Missing required argument \"[partitions]\"";
    }
    if (options_count(options, "create|replica-assignment") == 2 &&
        options_has(options, "partitions|replication-factor")) {
        return "--replica-assignment can't be used with --partitions or --replication-factor";
    }
    if (options_has(options, "topics-with-overrides") && options_has(options, PARTITION_FILTERS)) {
        return "--topics-with-overrides can't be used with an option that selects partitions";
    }
    return NULL;
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    const char *error = check_options(options);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (options_has(options, "delete-config")) {
        command_error("WARN --delete-config is ignored, as in Kafka 4; use kafka-configs.");
    }
    if (options_count(options, "describe|if-exists|topic|topic-id") == 4) {
        puts("Only topic id will be used when both --topic and --topic-id are specified and "
             "topicId is not Uuid.ZERO_UUID");
    }
    if (!command_connect(command)) {
        return 1;
    }
    bool is_done = options_has(options, "list")       ? list_topics(command)
                   : options_has(options, "describe") ? describe_topics(command)
                   : options_has(options, "create")   ? create_topic(command)
                   : options_has(options, "alter")    ? alter_topics(command)
                                                      : delete_topics(command);
    if (is_done) {
        return 0;
    }
    printf("Error while executing topic command : %s\n", client_failure(command->client).message);
    return command_client_error(command);
}

int kafka_topics_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-topics", "Creates, lists, describes, alters and deletes topics.", specs, run};
    return command_main(&spec, count, words);
}
