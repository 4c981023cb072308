/* kafka-log-dirs. The JSON keys are in the order that Kafka's tool prints them. */
#include <assert.h>
#include <inttypes.h>

#include "client/admin/log_dirs.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"
#include "client/util/json_text.h"

static const struct option_spec specs[] = {
    {"bootstrap-server", "host:port,...", "The brokers to connect to."},
    OPTION_COMMAND_CONFIG,
    {"describe", NULL, "Describe the log directories."},
    {"broker-list", "id,...", "The brokers to query; all by default."},
    {"topic-list", "topic,...", "The topics to show; all by default."},
    {0},
};

static const char *format_dir(struct arena *arena, const struct log_dir_info *dir,
                              struct strings topics)
{
    assert(dir->path != NULL);
    struct strings logs = {0};
    EACH(log, dir->logs) {
        if (topics.count == 0 || strings_contain(topics, log->key.topic)) {
            strings_add(arena, &logs,
                        text_format(arena,
                                    "{\"partition\":%s,\"size\":%" PRId64 ",\"offsetLag\":%" PRId64
                                    ",\"isFuture\":%s}",
                                    json_text_quote(arena, admin_partition_name(arena, log->key)),
                                    log->size_bytes, log->offset_lag,
                                    log->is_future ? "true" : "false"));
        }
    }
    return text_format(
        arena, "{\"partitions\":[%s],\"error\":%s,\"logDir\":%s}", strings_join(arena, logs, ","),
        dir->error_code != KAFKA_NONE ? json_text_quote(arena, failure_exception(dir->error_code))
                                      : "null",
        json_text_quote(arena, dir->path));
}

static int describe(struct command *command, struct ints brokers)
{
    assert(brokers.count > 0);
    struct arena *arena = command->arena;
    const char *list = options_value(command->options, "topic-list");
    struct strings topics = text_split(arena, list != NULL ? list : "", ',');
    struct strings described = {0};
    puts("Querying brokers for log directories information");
    EACH(broker, brokers) {
        struct log_dir_infos dirs;
        struct strings formatted = {0};
        if (!admin_describe_log_dirs(command->client, arena, *broker, &dirs)) {
            return command_client_error(command);
        }
        EACH(dir, dirs) {
            strings_add(arena, &formatted, format_dir(arena, dir, topics));
        }
        strings_add(arena, &described,
                    text_format(arena, "{\"broker\":%d,\"logDirs\":[%s]}", *broker,
                                strings_join(arena, formatted, ",")));
    }
    printf("Received log directory information from brokers %s\n{\"brokers\":[%s],\"version\":1}\n",
           ints_join(arena, brokers, ","), strings_join(arena, described, ","));
    return 0;
}

static int run(struct command *command)
{
    struct arena *arena = command->arena;
    const char *list = options_value(command->options, "broker-list");
    struct ints wanted;
    if (!text_to_ints(arena, list != NULL ? list : "", ',', &wanted)) {
        return command_usage_error(command, "--broker-list expects broker ids, as in 0,1,2");
    }
    if (!command_require(command, "describe") || !command_load_config(command) ||
        !command_start_client(command, "log-dirs-tool")) {
        return 1;
    }
    struct cluster_info cluster;
    if (!client_cluster(command->client, arena, &cluster)) {
        return command_client_error(command);
    }
    struct ints live = {0};
    struct ints unknown = {0};
    EACH(node, cluster.nodes) {
        ints_add(arena, &live, node->id);
    }
    ints_sort_unique(&wanted);
    EACH(id, wanted) {
        if (!ints_contain(live, *id)) {
            ints_add(arena, &unknown, *id);
        }
    }
    if (unknown.count > 0) {
        return command_error("ERROR: The given brokers do not exist from --broker-list: %s. "
                             "Current existent brokers: %s",
                             ints_join(arena, unknown, ","), ints_join(arena, live, ","));
    }
    return describe(command, wanted.count > 0 ? wanted : live);
}

int kafka_log_dirs_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-log-dirs", "Prints the log directories of brokers and the size of each log as JSON.",
        specs, run};
    return command_main(&spec, count, words);
}
