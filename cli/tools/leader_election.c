/* kafka-leader-election. */
#include <assert.h>
#include <strings.h>

#include "client/admin/plans/plan_files.h"
#include "client/admin/replicas.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    {"command-config|admin.config", "file", "A properties file with client settings."},
    {"election-type", "type", "preferred or unclean."},
    {"topic", "name", "The topic; needs --partition."},
    {"partition", "index", "The partition.", OPTION_INT32, "topic"},
    {"all-topic-partitions", NULL, "All partitions that need the election."},
    {"path-to-json-file", "file",
     "The partitions: {\"partitions\": [{\"topic\": \"a\", \"partition\": 0}]}"},
    {0},
};

static int print_results(struct arena *arena, const char *type, struct partition_results results)
{
    assert(type != NULL);
    struct strings elected = {0};
    struct strings unchanged = {0};
    struct strings failed = {0};
    EACH(result, results) {
        const char *name = admin_partition_name(arena, result->key);
        if (result->failure.code == KAFKA_NONE) {
            strings_add(arena, &elected, name);
        } else if (result->failure.code == KAFKA_ELECTION_NOT_NEEDED) {
            strings_add(arena, &unchanged, name);
        } else {
            strings_add(arena, &failed,
                        text_format(arena,
                                    "Error completing leader election (%s) for partition: "
                                    "%s: %s",
                                    type, name, failure_text(arena, result->failure)));
        }
    }
    if (elected.count > 0) {
        printf("Successfully completed leader election (%s) for partitions %s\n", type,
               strings_join(arena, elected, ", "));
    }
    if (unchanged.count > 0) {
        printf("Valid replica already elected for partitions %s\n",
               strings_join(arena, unchanged, ", "));
    }
    EACH(line, failed) {
        puts(*line);
    }
    return failed.count > 0 ? command_error("%d replica(s) could not be elected", failed.count) : 0;
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    struct arena *arena = command->arena;
    if (!command_require(command, "election-type") ||
        (options_has(options, "topic") && !command_require(command, "partition"))) {
        return 1;
    }
    const char *type = options_value(options, "election-type");
    assert(type != NULL);
    bool is_unclean = strcasecmp(type, "unclean") == 0;
    if (!is_unclean && strcasecmp(type, "preferred") != 0) {
        return command_usage_error(command, "--election-type must be preferred or unclean");
    }
    if (options_count(options, "topic|all-topic-partitions|path-to-json-file") != 1) {
        return command_usage_error(command, "One and only one of the following options is "
                                            "required: topic, all-topic-partitions, "
                                            "path-to-json-file");
    }
    struct plan_entry single = {
        {options_value(options, "topic"), (int32_t)options_number(options, "partition", 0)}};
    struct plan plan = {&single, single.key.topic != NULL};
    const char *path = options_value(options, "path-to-json-file");
    const char *error = path != NULL ? plan_load(arena, path, PLAN_PARTITIONS, &plan) : NULL;
    if (error != NULL) {
        return command_error("%s", error);
    }
    if (!command_connect(command)) {
        return 1;
    }
    struct topic_partitions keys = ADMIN_KEYS(arena, plan);
    struct partition_results results;
    if (!admin_elect_leaders(command->client, arena, is_unclean,
                             options_has(options, "all-topic-partitions") ? NULL : &keys,
                             &results)) {
        return command_client_error(command);
    }
    return print_results(arena, is_unclean ? "UNCLEAN" : "PREFERRED", results);
}

int kafka_leader_election_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-leader-election", "Elects the preferred or an unclean leader of partitions.", specs,
        run};
    return command_main(&spec, count, words);
}
