/* kafka-reassign-partitions: options, --execute, --verify, --cancel and --list. Like Kafka's tool,
 * it reports a failed action on stdout. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "client/admin/throttles.h"
#include "cli/tools/reassign/actions.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    {"bootstrap-server", "host:port,...", "The brokers to connect to."},
    {"bootstrap-controller", "host:port,...", "The controllers to connect to.", 0, "list|cancel"},
    OPTIONS_ZOOKEEPER,
    OPTION_COMMAND_CONFIG,
    {"generate", NULL, "Propose a reassignment."},
    {"execute", NULL, "Start a reassignment."},
    {"verify", NULL, "Show the progress, and remove the throttles when it is complete."},
    {"cancel", NULL, "Cancel a reassignment."},
    {"list", NULL, "List the reassignments in progress."},
    {"topics-to-move-json-file", "file", "{\"topics\": [{\"topic\": \"a\"}]}", 0, "generate"},
    {"broker-list", "id,...", "The brokers to use.", 0, "generate"},
    {"disable-rack-aware", NULL, "Ignore broker.rack.", 0, "generate"},
    {"reassignment-json-file", "file",
     "{\"partitions\": [{\"topic\": \"a\", \"partition\": 0, \"replicas\": [1, 2]}]}, optionally "
     "with \"log_dirs\".",
     0, "execute|verify|cancel"},
    {"additional", NULL, "Start it although others are in progress.", 0, "execute"},
    {"throttle", "bytes/s", "Limit replication between brokers.", OPTION_INT64, "execute"},
    {"replica-alter-log-dirs-throttle", "bytes/s", "Limit moves between log directories.",
     OPTION_INT64, "execute"},
    {"disallow-replication-factor-change", NULL, "Fail if a replication factor would change.", 0,
     "execute"},
    {"preserve-throttles", NULL, "Do not remove the throttles.", 0, "verify|cancel"},
    {"timeout", "ms", "How long to wait for log directory moves to start (default 10000).",
     OPTION_INT32, "execute|cancel"},
    {0},
};

static const char *plural(int32_t count)
{
    return count == 1 ? "" : "s";
}

static const char *names_of(struct arena *arena, struct reassignments reassignments)
{
    struct strings names = {0};
    EACH(reassignment, reassignments) {
        strings_add(arena, &names, admin_partition_name(arena, reassignment->key));
    }
    return strings_join(arena, names, ",");
}

/* Prints the partitions that the controller rejects under the heading. */
static bool submit(struct command *command, struct reassignments targets, const char *heading)
{
    assert(targets.count > 0);
    struct partition_results failed;
    if (!admin_alter_reassignments(
            command->client, command->arena, targets,
            !options_has(command->options, "disallow-replication-factor-change"), &failed)) {
        return false;
    }
    if (failed.count == 0) {
        return true;
    }
    puts(heading);
    EACH_OF(result, failed.items, failed.count - 1) {
        printf("%s: %s\n", admin_partition_name(command->arena, result->key),
               result->failure.message);
    }
    const struct partition_result *last = &failed.items[failed.count - 1];
    return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT, "%s: %s",
                       admin_partition_name(command->arena, last->key), last->failure.message);
}

static bool list(struct reassignments active, struct arena *arena)
{
    puts(active.count > 0 ? "Current partition reassignments:"
                          : "No partition reassignments found.");
    EACH(move, active) {
        printf("%s: replicas: %s.", admin_partition_name(arena, move->key),
               ints_join(arena, move->replicas, ","));
        if (move->adding.count > 0) {
            printf(" adding: %s.", ints_join(arena, move->adding, ","));
        }
        if (move->removing.count > 0) {
            printf(" removing: %s.", ints_join(arena, move->removing, ","));
        }
        putchar('\n');
    }
    return true;
}

/* The reassignments in progress as they will be once the plan has started. */
static struct reassignments planned_moves(struct arena *arena, struct reassignments active,
                                          struct plan plan, struct plan current)
{
    assert(current.count >= plan.count);
    struct reassignments moves = {0};
    EACH(move, active) {
        if (ADMIN_FIND(plan, move->key) == NULL) {
            *ARRAY_PUSH(arena, moves) = *move;
        }
    }
    EACH(entry, plan) {
        const struct plan_entry *now = ADMIN_FIND(current, entry->key);
        const struct reassignment *running = ADMIN_FIND(active, entry->key);
        assert(now != NULL);
        struct reassignment move = {entry->key};
        EACH(replica, now->replicas) {
            if (running == NULL || !ints_contain(running->adding, *replica)) {
                ints_add(arena, &move.replicas, *replica);
            }
        }
        EACH(replica, entry->replicas) {
            if (!ints_contain(move.replicas, *replica)) {
                ints_add(arena, &move.replicas, *replica);
                ints_add(arena, &move.adding, *replica);
            }
        }
        *ARRAY_PUSH(arena, moves) = move;
    }
    ARRAY_SORT(moves, admin_compare_partitions);
    return moves;
}

static bool set_throttles(struct command *command, struct reassignments moves,
                          struct log_moves logs)
{
    int64_t rate = options_number(command->options, "throttle", -1);
    int64_t log_rate = options_number(command->options, "replica-alter-log-dirs-throttle", -1);
    if (rate >= 0 || log_rate >= 0) {
        puts("Warning: You must run --verify periodically, until the reassignment completes, to "
             "ensure the throttle is removed.");
    }
    if (rate >= 0) {
        if (!admin_throttle_moves(command->client, command->arena, moves, rate)) {
            return false;
        }
        printf("The inter-broker throttle limit was set to %" PRId64 " B/s\n", rate);
    }
    if (log_rate >= 0) {
        struct ints brokers = {0};
        EACH(log, logs) {
            ints_add(command->arena, &brokers, log->broker);
        }
        ints_sort_unique(&brokers);
        if (!admin_throttle_log_dirs(command->client, command->arena, brokers, log_rate)) {
            return false;
        }
        printf("The replica-alter-dir throttle limit was set to %" PRId64 " B/s\n", log_rate);
    }
    return true;
}

static bool check_plan(struct command *command, struct reassignments active, struct plan plan)
{
    struct last_failure *failure = client_last_failure(command->client);
    struct cluster_info cluster;
    if (plan.count == 0) {
        return failure_set(failure, FAILURE_ARGUMENT,
                           "Error: Partition reassignment list cannot be empty");
    }
    if (active.count > 0 && !options_has(command->options, "additional")) {
        return failure_set(failure, FAILURE_ARGUMENT,
                           "Cannot execute because there is an existing partition assignment.  "
                           "Use --additional to override this and create a new partition "
                           "assignment in addition to the existing one. The --additional flag can "
                           "also be used to change the throttle by resubmitting the current "
                           "reassignment.");
    }
    if (!client_cluster(command->client, command->arena, &cluster)) {
        return false;
    }
    EACH(entry, plan) {
        EACH(replica, entry->replicas) {
            if (client_find_node(cluster.nodes, *replica) == NULL) {
                return failure_set(failure, FAILURE_ARGUMENT, "Error: Unknown broker id %d",
                                   *replica);
            }
        }
    }
    return true;
}

static bool execute(struct command *command, struct reassignments active, struct plan plan)
{
    assert(options_has(command->options, "execute"));
    struct arena *arena = command->arena;
    struct topic_partitions keys = ADMIN_KEYS(arena, plan);
    struct log_moves logs = reassign_log_moves(arena, plan);
    struct reassignments targets = {0};
    struct plan current;
    if (!check_plan(command, active, plan) ||
        !reassign_current_plan(command, admin_topic_names(arena, keys), &keys, &current)) {
        return false;
    }
    printf("Current partition replica assignment\n\n%s\n\n"
           "Save this to use as the --reassignment-json-file option during rollback\n",
           plan_format(arena, current));
    fflush(stdout);
    EACH(entry, plan) {
        assert(entry->replicas.count > 0);
        *ARRAY_PUSH(arena, targets) = (struct reassignment){entry->key, entry->replicas};
    }
    if (!set_throttles(command, planned_moves(arena, active, plan, current), logs) ||
        !submit(command, targets, "Error reassigning partition(s):")) {
        return false;
    }
    printf("Successfully started partition reassignment%s for %s\n", plural(targets.count),
           names_of(arena, targets));
    return reassign_start_logs(command, logs);
}

static bool clear_throttles(struct command *command, struct plan plan)
{
    struct arena *arena = command->arena;
    struct strings topics = admin_topic_names(arena, ADMIN_KEYS(arena, plan));
    struct cluster_info cluster;
    struct ints brokers = {0};
    if (options_has(command->options, "preserve-throttles")) {
        return true;
    }
    if (!client_cluster(command->client, arena, &cluster)) {
        return false;
    }
    EACH(node, cluster.nodes) {
        ints_add(arena, &brokers, node->id);
    }
    EACH(entry, plan) {
        EACH(replica, entry->replicas) {
            ints_add(arena, &brokers, *replica);
        }
    }
    ints_sort_unique(&brokers);
    printf("Clearing broker-level throttles on broker%s %s\n", plural(brokers.count),
           ints_join(arena, brokers, ","));
    if (!admin_clear_broker_throttles(command->client, arena, brokers)) {
        return false;
    }
    printf("Clearing topic-level throttles on topic%s %s\n", plural(topics.count),
           strings_join(arena, topics, ","));
    return admin_clear_topic_throttles(command->client, arena, topics);
}

static bool verify(struct command *command, struct reassignments active, struct plan plan)
{
    struct arena *arena = command->arena;
    struct strings names = admin_topic_names(arena, ADMIN_KEYS(arena, plan));
    struct log_moves logs = reassign_log_moves(arena, plan);
    struct topic_infos topics;
    if (!client_fetch_topics(command->client, &names, arena, &topics) ||
        !reassign_find_logs(command, logs)) {
        return false;
    }
    puts("Status of partition reassignment:");
    EACH(entry, plan) {
        const struct topic_info *topic = ARRAY_FIND(topics, entry->key.topic);
        const struct partition_info *partition =
            topic != NULL ? client_find_partition(topic, entry->key.partition) : NULL;
        const char *name = admin_partition_name(arena, entry->key);
        const char *now = partition != NULL ? ints_join(arena, partition->replicas, ",") : "";
        const char *target = ints_join(arena, entry->replicas, ",");
        if (ADMIN_FIND(active, entry->key) != NULL) {
            printf("Reassignment of partition %s is still in progress.\n", name);
        } else if (strcmp(now, target) == 0) {
            printf("Reassignment of partition %s is completed.\n", name);
        } else {
            printf("There is no active reassignment of partition %s, but replica set is %s rather "
                   "than %s.\n",
                   name, now, target);
        }
    }
    return reassign_print_logs(logs) || active.count > 0 || clear_throttles(command, plan);
}

static bool cancel(struct command *command, struct reassignments active, struct plan plan)
{
    assert(options_has(command->options, "cancel"));
    struct arena *arena = command->arena;
    struct reassignments targets = {0};
    EACH(entry, plan) {
        const struct reassignment *move = ADMIN_FIND(active, entry->key);
        if (move != NULL && move->adding.count + move->removing.count > 0) {
            ARRAY_PUSH(arena, targets)->key = entry->key;
        }
    }
    if (targets.count == 0) {
        puts("None of the specified partition reassignments are active.");
    } else if (submit(command, targets, "Error cancelling partition reassignments for:")) {
        printf("Successfully cancelled partition reassignment%s for: %s\n", plural(targets.count),
               names_of(arena, targets));
    } else {
        return false;
    }
    struct log_moves logs = reassign_log_moves(arena, plan);
    struct log_moves reverted = {0};
    if (!reassign_find_logs(command, logs)) {
        return false;
    }
    EACH(log, logs) {
        if (log->current != NULL && log->future != NULL) {
            *ARRAY_PUSH(arena, reverted) = (struct log_move){log->broker, log->key, log->current};
        }
    }
    if (reverted.count == 0) {
        puts("None of the specified partition moves are active.");
    }
    return reassign_start_logs(command, reverted) && clear_throttles(command, plan);
}

static bool act(struct command *command)
{
    const struct options *options = command->options;
    if (options_has(options, "generate")) {
        return reassign_generate(command);
    }
    const char *path = options_value(options, "reassignment-json-file");
    assert((path == NULL) == options_has(options, "list"));
    struct plan plan = {0};
    struct reassignments active;
    const char *error = path != NULL ? plan_load(command->arena, path, PLAN_REPLICAS, &plan) : NULL;
    if (error != NULL) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT, "Error: %s",
                           error);
    }
    return admin_list_reassignments(command->client, command->arena, &active) &&
           (options_has(options, "list")      ? list(active, command->arena)
            : options_has(options, "execute") ? execute(command, active, plan)
            : options_has(options, "verify")  ? verify(command, active, plan)
                                              : cancel(command, active, plan));
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    if (options_count(options, "generate|execute|verify|cancel|list") != 1) {
        return command_usage_error(command, "Command must include exactly one action: --generate, "
                                            "--execute, --verify, --cancel, --list");
    }
    if (options_number(options, "timeout", 0) < 0) {
        return command_usage_error(command, "--timeout must not be negative");
    }
    bool has_inputs =
        options_has(options, "generate")
            ? command_require(command, "topics-to-move-json-file") &&
                  command_require(command, "broker-list")
            : options_has(options, "list") || command_require(command, "reassignment-json-file");
    if (!has_inputs || !command_load_config(command) ||
        !command_start_client(command, "reassign-partitions-tool")) {
        return 1;
    }
    if (act(command)) {
        return 0;
    }
    struct failure failure = client_failure(command->client);
    if (failure.code == FAILURE_ARGUMENT) {
        puts(failure.message);
    } else {
        printf("Error: %s\n", failure_text(command->arena, failure));
    }
    return 1;
}

int kafka_reassign_partitions_main(int count, char **words)
{
    static const struct command_spec spec = {"kafka-reassign-partitions",
                                             "Moves the replicas of partitions between brokers.",
                                             specs, run};
    return command_main(&spec, count, words);
}
