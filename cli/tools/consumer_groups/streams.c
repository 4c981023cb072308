/* kafka-streams-groups: options, resets and deletions. */
#include <assert.h>
#include <string.h>

#include "client/admin/topics.h"
#include "cli/tools/consumer_groups/typed.h"
#include "cli/tools/tools.h"

#define DELETE_ALL "delete-all-internal-topics"
#define DELETE_ONE "delete-internal-topic"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"list", NULL, "List the streams groups."},
    {"describe", NULL, "Show the lag, the members, the state or the topology of groups."},
    {"delete", NULL, "Delete groups that have no members."},
    {RESET, NULL, "Set the committed offsets of groups that have no members."},
    {"delete-offsets", NULL, "Delete the committed offsets of one group for input topics."},
    {"group", "id", "A streams group.", OPTION_REPEATS, "describe|delete|" RESET "|delete-offsets"},
    {"all-groups", NULL, "All streams groups.", 0, "describe|delete|" RESET},
    {"input-topic", "topic[:0,1,...]", "An input topic, or some of its partitions.", OPTION_REPEATS,
     RESET "|delete-offsets"},
    {"all-input-topics", NULL, "All input topics with a committed offset.", 0,
     RESET "|delete-offsets"},
    {"offsets", NULL, "Show the lag of the active tasks; the default view.", 0, "describe"},
    {"members", NULL, "Show the members and their tasks.", 0, "describe"},
    {"state", "state,...", "Show the state; with --list, filter by it.", OPTION_OPTIONAL_VALUE,
     "describe|list"},
    {"topology", NULL, "Show the topology description, if the broker stores one.", 0, "describe"},
    {"verbose", NULL, "Show offsets, epochs and target assignments too.", 0, "describe"},
    {"to-earliest", NULL, "Reset to the log start offset.", 0, RESET},
    {"to-latest", NULL, "Reset to the log end offset.", 0, RESET},
    {"to-current", NULL, "Reset to the committed offset.", 0, RESET},
    {"to-offset", "offset", "Reset to this offset.", OPTION_INT64, RESET},
    {"shift-by", "count", "Add to the committed offset; may be negative.", OPTION_INT64, RESET},
    {"to-datetime", "time", "Reset to a time: YYYY-MM-DDTHH:mm:ss.sss, UTC unless a zone follows.",
     0, RESET},
    {"by-duration", "duration", "Reset to this long ago: PnDTnHnMnS.", 0, RESET},
    {"from-file", "file", "Reset to the offsets in a CSV file.", 0, RESET},
    {DELETE_ONE, "topic", "Also delete this internal topic of the group.", OPTION_REPEATS, RESET},
    {DELETE_ALL, NULL, "Also delete the group's repartition and changelog topics.", 0,
     RESET "|delete"},
    {"dry-run", NULL, "Only show the new offsets.", 0, RESET},
    {"execute", NULL, "Commit the new offsets.", 0, RESET},
    {"export", NULL, "Print the new offsets as CSV.", 0, RESET},
    {"timeout", "ms", "The limit for each request with its retries (default 30000).", OPTION_INT32},
    {0},
};

static int fail(const struct command *command, bool with_exception)
{
    struct failure failure = client_failure(command->client);
    printf("\nError: Executing streams group command failed due to %s\n",
           with_exception ? failure_text(command->arena, failure) : failure.message);
    return command_client_error(command);
}

static const struct typed_tool tool = {"streams",
                                       "Stable,Dead,Empty,Assigning,Reconciling,NotReady",
                                       "members|offsets|state|topology", fail, true};

/* A topology may name any topic as a changelog, so only those with a generated name are deleted. */
static struct strings deletable_topics(struct arena *arena,
                                       const struct streams_description *streams)
{
    struct strings topics = {0};
    EACH(topic, streams->internal_topics) {
        if (admin_is_streams_internal(arena, streams->group.id, *topic)) {
            strings_add(arena, &topics, *topic);
        } else {
            printf("\nError: The internal topic '%s' is not inferred as internal and thus will not "
                   "be deleted with the group '%s'.\n",
                   *topic, streams->group.id);
        }
    }
    return topics;
}

static struct partition_offsets input_offsets(struct arena *arena,
                                              const struct streams_description *streams,
                                              struct partition_offsets committed)
{
    struct partition_offsets inputs = {0};
    EACH(offset, committed) {
        if (ARRAY_FIND(streams->input_topics, offset->key.topic) != NULL) {
            *ARRAY_PUSH(arena, inputs) = *offset;
        }
    }
    return inputs;
}

static void delete_after_reset(struct command *command, const struct streams_description *streams)
{
    assert(options_has(command->options, "execute"));
    struct strings topics = options_has(command->options, DELETE_ALL)
                                ? deletable_topics(command->arena, streams)
                                : options_values(command->options, DELETE_ONE);
    strings_sort_unique(&topics);
    if (admin_check_list(command->client,
                         admin_delete_topics(command->client, command->arena, topics),
                         topics.count)) {
        return;
    }
    struct failure failure = client_failure(command->client);
    printf("\nError: Deleting internal topics for group '%s' failed %s\n", streams->group.id,
           failure.code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION
               ? "because the topics do not exist."
               : text_format(command->arena, "due to %s", failure_text(command->arena, failure)));
}

/* Whether every step is in a partition with a committed offset, as --input-topic requires. */
static bool is_of_group(struct reset_plan plan, struct partition_offsets committed)
{
    EACH(step, plan) {
        if (ADMIN_FIND(committed, step->key) == NULL) {
            return false;
        }
    }
    return true;
}

/* Null after a failure. */
static const struct streams_description *describe_all(struct command *command,
                                                      struct strings groups)
{
    const struct streams_description *all =
        admin_describe_streams_groups(command->client, command->arena, groups, false);
    EACH_OF(streams, all, groups.count) {
        if (!client_check_failure(command->client, streams->group.failure)) {
            return NULL;
        }
    }
    return all;
}

static bool finish_reset(struct command *command, const struct streams_description *streams,
                         struct partition_offsets committed, struct reset_plan *plan)
{
    const char *group = streams->group.id;
    if (options_has(command->options, "input-topic") && !is_of_group(*plan, committed)) {
        printf("\nError: One or more topics are not part of the group '%s'.\n", group);
        plan->count = 0;
        return true;
    }
    if (!options_has(command->options, "execute")) {
        return true;
    }
    if (!admin_execute_reset(command->client, command->arena, group, *plan)) {
        return false;
    }
    delete_after_reset(command, streams);
    return true;
}

static bool reset_groups(const struct reset *reset, struct strings groups, struct reset_plan *plans)
{
    struct command *command = reset->command;
    struct arena *arena = command->arena;
    const struct streams_description *all = describe_all(command, groups);
    struct strings due = {0};
    struct ints places = {0};
    EACH_OF(streams, all, groups.count) {
        if (groups_is_inactive(&streams->group)) {
            strings_add(arena, &due, streams->group.id);
            ints_add(arena, &places, (int32_t)(streams - all));
        }
    }
    const struct partition_offsets *committed =
        all != NULL ? groups_read_offsets(command, due) : NULL;
    if (committed == NULL) {
        return false;
    }
    struct partition_offsets *chosen = ARRAY_NEW(arena, due.count, struct partition_offsets);
    struct reset_plan *planned = ARRAY_NEW(arena, due.count, struct reset_plan);
    for (int32_t i = 0; i < due.count; i++) {
        chosen[i] = reset->has_all_topics
                        ? input_offsets(arena, &all[places.items[i]], committed[i])
                        : committed[i];
    }
    bool is_done = groups_plan_resets(reset, due, chosen, planned);
    for (int32_t i = 0; i < due.count && is_done; i++) {
        plans[places.items[i]] = planned[i];
        is_done =
            finish_reset(command, &all[places.items[i]], committed[i], &plans[places.items[i]]);
    }
    return is_done;
}

static int reset_offsets(struct command *command, struct strings groups)
{
    struct reset reset = {command};
    const char *error = groups_parse_reset(&reset, "input-topic", "all-input-topics");
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    struct reset_plan *plans = ARRAY_NEW(command->arena, groups.count, struct reset_plan);
    if (!reset_groups(&reset, groups, plans)) {
        return fail(command, false);
    }
    groups_print_plans(command, groups, plans, true);
    return 0;
}

static int delete_offsets(struct command *command, const char *group)
{
    struct client *client = command->client;
    struct arena *arena = command->arena;
    struct reset_scope scope = {0};
    const char *error = groups_parse_scope(command, "input-topic", &scope);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    struct topic_partitions keys;
    struct partition_results rows = {0};
    if (options_has(command->options, "all-input-topics")) {
        const struct streams_description *streams =
            describe_all(command, (struct strings){&group, 1});
        struct partition_offsets committed;
        if (streams == NULL || !admin_committed_offsets(client, arena, group, &committed)) {
            return fail(command, true);
        }
        committed = input_offsets(arena, streams, committed);
        keys = ADMIN_KEYS(arena, committed);
    } else if (!groups_resolve_scope(command, &scope, &keys, &rows)) {
        return fail(command, true);
    }
    return groups_delete_offsets(command, group, keys, rows) ? 0
                                                             : consumer_groups_exit_code(command);
}

/* `topics` has the internal topics of each of the groups. */
static void delete_internal_topics(struct command *command, struct strings groups,
                                   const struct strings *topics, struct strings deleted)
{
    struct arena *arena = command->arena;
    struct strings cleaned = {0};
    struct strings failed = {0};
    assert(deleted.count <= groups.count);
    struct strings all = {0};
    for (int32_t i = 0; i < groups.count; i++) {
        for (int32_t k = 0; k < topics[i].count && ARRAY_FIND(deleted, groups.items[i]) != NULL;
             k++) {
            strings_add(arena, &all, topics[i].items[k]);
        }
    }
    const struct list_result *next = admin_delete_topics(command->client, arena, all);
    for (int32_t i = 0; i < groups.count; i++) {
        if (topics[i].count == 0 || ARRAY_FIND(deleted, groups.items[i]) == NULL) {
            continue;
        }
        const struct list_result *results = next;
        next += topics[i].count;
        if (admin_check_list(command->client, results, topics[i].count)) {
            strings_add(arena, &cleaned, groups.items[i]);
        } else {
            strings_add(arena, &failed,
                        text_format(arena,
                                    "* Internal topics of the streams group '%s' could not be "
                                    "deleted due to: %s",
                                    groups.items[i],
                                    failure_text(arena, client_failure(command->client))));
        }
    }
    if (failed.count > 0) {
        printf("Deletion of some associated internal topics failed:\n%s\n",
               strings_join(arena, failed, "\n"));
    } else if (cleaned.count > 0) {
        printf("Deletion of associated internal topics of the streams groups ('%s') was "
               "successful.\n",
               strings_join(arena, cleaned, "', '"));
    }
}

static int delete_groups(struct command *command, struct strings groups)
{
    struct group_listings listings;
    if (!typed_listings(command, &tool, &listings)) {
        return fail(command, true);
    }
    struct strings *topics = ARRAY_NEW(command->arena, groups.count, struct strings);
    struct strings empty = {0};
    struct ints places = {0};
    for (int32_t i = 0; i < groups.count && options_has(command->options, DELETE_ALL); i++) {
        const struct group_listing *listing = ARRAY_FIND(listings, groups.items[i]);
        if (listing != NULL && strcmp(listing->state, "Empty") == 0) {
            strings_add(command->arena, &empty, listing->id);
            ints_add(command->arena, &places, i);
        }
    }
    const struct streams_description *all = describe_all(command, empty);
    if (all == NULL) {
        return fail(command, true);
    }
    for (int32_t i = 0; i < places.count; i++) {
        topics[places.items[i]] = deletable_topics(command->arena, &all[i]);
    }
    delete_internal_topics(command, groups, topics, typed_delete(command, &tool, listings, groups));
    return 0;
}

static const char *check_options(const struct command *command)
{
    const struct options *options = command->options;
    if (options_has(options, "delete-offsets") &&
        !options_has(options, "input-topic|all-input-topics")) {
        return "--delete-offsets takes one of these options: --all-input-topics, --input-topic";
    }
    if (options_has(options, DELETE_ALL "|" DELETE_ONE) && options_has(options, RESET) &&
        !options_has(options, "execute")) {
        return "A reset deletes internal topics only with --execute";
    }
    return NULL;
}

static int act(struct command *command, struct strings groups)
{
    const struct options *options = command->options;
    if (!options_has(options, "describe")) {
        return options_has(options, "delete") ? delete_groups(command, groups)
               : options_has(options, RESET)  ? reset_offsets(command, groups)
                                              : delete_offsets(command, groups.items[0]);
    }
    int code = 0;
    return streams_groups_print_views(command, groups, &code) ? code : fail(command, true);
}

static int run(struct command *command)
{
    return typed_run(command, &tool, check_options(command), act);
}

int kafka_streams_groups_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-streams-groups",
        "Lists, describes and deletes streams groups, and resets their offsets.", specs, run};
    return command_main(&spec, count, words);
}
