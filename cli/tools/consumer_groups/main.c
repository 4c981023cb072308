/* kafka-consumer-groups: options, --list, --delete and --validate-regex. */
#include <assert.h>
#include <string.h>
#include <strings.h>

#include "client/admin/groups.h"
#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/actions.h"
#include "cli/tools/tools.h"
#include "client/util/pattern.h"

#define ACTIONS "list|describe|delete|reset-offsets|delete-offsets|validate-regex"
#define STATES "PreparingRebalance,CompletingRebalance,Stable,Dead,Empty,Assigning,Reconciling"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"list", NULL, "List the consumer groups."},
    {"describe", NULL, "Show the offsets and the lag, the members or the state of groups."},
    {"delete", NULL, "Delete groups that have no members."},
    {RESET, NULL, "Set the committed offsets of groups that have no members."},
    {"delete-offsets", NULL, "Delete the committed offsets of one group for topics."},
    {"validate-regex", "regex", "Check the syntax of a subscription pattern."},
    {"group", "id", "A consumer group.", OPTION_REPEATS,
     "describe|delete|" RESET "|delete-offsets"},
    {"all-groups", NULL, "All consumer groups."},
    {"topic", "topic[:0,1,...]", "A topic, or some of its partitions.", OPTION_REPEATS,
     RESET "|delete-offsets"},
    {"all-topics", NULL, "All topics with a committed offset."},
    {"offsets", NULL, "Show offsets and lag; the default view.", 0, "describe"},
    {"members", NULL, "Show the members.", 0, "describe"},
    {"state", "state,...", "Show the state; with --list, filter by it.", OPTION_OPTIONAL_VALUE,
     "describe|list"},
    {"type", "type,...", "Show the type, and filter by it.", OPTION_OPTIONAL_VALUE, "list"},
    {"verbose", NULL, "Show epochs and assignments too.", 0, "describe"},
    {"to-earliest", NULL, "Reset to the log start offset.", 0, RESET},
    {"to-latest", NULL, "Reset to the log end offset.", 0, RESET},
    {"to-current", NULL, "Reset to the committed offset.", 0, RESET},
    {"to-offset", "offset", "Reset to this offset.", OPTION_INT64, RESET},
    {"shift-by", "count", "Add to the committed offset; may be negative.", OPTION_INT64, RESET},
    {"to-datetime", "time", "Reset to a time: YYYY-MM-DDTHH:mm:ss.sss, UTC unless a zone follows.",
     0, RESET},
    {"by-duration", "duration", "Reset to this long ago: PnDTnHnMnS.", 0, RESET},
    {"from-file", "file", "Reset to the offsets in a CSV file.", 0, RESET},
    {"dry-run", NULL, "Only show the new offsets; the default."},
    {"execute", NULL, "Commit the new offsets."},
    {"export", NULL, "Print the new offsets as CSV.", 0, RESET},
    {"timeout", "ms", "The limit for each request with its retries (default 30000).", OPTION_INT32},

    {0},
};

int consumer_groups_exit_code(const struct command *command)
{
    int code = client_failure(command->client).code;
    assert(code != KAFKA_NONE);
    return code == KAFKA_REQUEST_TIMED_OUT || code == FAILURE_UNRESOLVED ||
           code == FAILURE_PROTOCOL;
}

int consumer_groups_fail(const struct command *command, bool with_exception)
{
    struct failure failure = client_failure(command->client);
    printf("\nError: Executing consumer group command failed due to %s\n",
           with_exception ? failure_text(command->arena, failure) : failure.message);
    command_client_error(command);
    return consumer_groups_exit_code(command);
}

bool groups_filter_admits(struct strings filter, const char *word)
{
    EACH(other, filter) {
        if (strcasecmp(*other, word) == 0) {
            return true;
        }
    }
    return filter.count == 0;
}

bool groups_read_filter(struct command *command, const char *option, const char *choices,
                        struct strings *filter)
{
    assert(options_has(command->options, "list"));
    const char *value = options_value(command->options, option);
    struct strings valid = text_split(command->arena, choices, ',');
    *filter = text_split(command->arena, value != NULL ? value : "", ',');
    EACH(word, *filter) {
        if (!groups_filter_admits(valid, *word)) {
            command_usage_error(command, "Invalid %s list '%s'. Valid %ss are: %s", option, value,
                                option, strings_join(command->arena, valid, ", "));
            return false;
        }
    }
    return true;
}

static int list_groups(struct command *command)
{
    struct strings states;
    struct strings types;
    struct group_listings groups;
    if (!groups_read_filter(command, "state", STATES, &states) ||
        !groups_read_filter(command, "type", "Classic,Consumer", &types)) {
        return 1;
    }
    if (!admin_list_groups(command->client, command->arena, true, &groups)) {
        return consumer_groups_fail(command, true);
    }
    command_warn_if_partial(groups.is_complete, "groups");
    if (!options_has(command->options, "state|type")) {
        EACH(group, groups) {
            puts(group->id);
        }
        return 0;
    }
    struct column columns[] = {
        {"GROUP", 15, true},
        {options_has(command->options, "type") ? "TYPE" : NULL, 20},
        {options_has(command->options, "state") ? "STATE" : NULL, 20},
    };
    struct columns table = COLUMNS_OF(command->arena, columns);
    EACH(group, groups) {
        if (groups_filter_admits(states, group->state) &&
            groups_filter_admits(types, group->type)) {
            COLUMNS_ADD(&table, group->id, group->type[0] != '\0' ? group->type : "Unknown",
                        group->state[0] != '\0' ? group->state : "Unknown");
        }
    }
    columns[0].width += 10;
    columns_print(&table);
    return 0;
}

static int delete_groups(struct command *command, struct strings groups)
{
    assert(!options_has(command->options, "dry-run"));
    struct arena *arena = command->arena;
    struct strings deleted = {0};
    struct strings failed = {0};
    int code = 0;
    const struct list_result *results = admin_delete_groups(command->client, arena, groups);
    EACH(group, groups) {
        if (client_check_failure(command->client, results[group - groups.items].failure)) {
            strings_add(arena, &deleted, text_format(arena, "'%s'", *group));
            continue;
        }
        strings_add(arena, &failed,
                    text_format(arena, "* Group '%s' could not be deleted due to: %s", *group,
                                failure_text(arena, client_failure(command->client))));
        code |= consumer_groups_exit_code(command);
    }
    assert(deleted.count + failed.count == groups.count);
    if (failed.count == 0) {
        printf("Deletion of requested consumer groups (%s) was successful.\n",
               strings_join(arena, deleted, ", "));
        return 0;
    }
    printf("\nError: Deletion of some consumer groups failed:\n%s\n",
           strings_join(arena, failed, "\n"));
    if (deleted.count > 0) {
        printf("\nThese consumer groups were deleted successfully: %s\n",
               strings_join(arena, deleted, ", "));
    }
    return code;
}

static int validate_regex(struct command *command)
{
    const char *regex = options_value(command->options, "validate-regex");
    assert(regex != NULL);
    const char *reason = pattern_check_subscription(command->arena, regex);
    if (reason == NULL) {
        printf("The regular expression `%s` is valid.\n", regex);
    } else {
        printf("The regular expression `%s` is invalid: %s.\n", regex, reason);
    }
    return 0;
}

/* Returns an error message, or null. */
static const char *check_options(const struct options *options)
{
    if (options_count(options, ACTIONS) != 1) {
        return "Command must include exactly one action: --list, --describe, --delete, "
               "--reset-offsets, --delete-offsets, --validate-regex";
    }
    if (options_has(options, "describe|delete|" RESET) &&
        options_count(options, "group|all-groups") != 1) {
        return "This action takes one of these options: --group, --all-groups";
    }
    if (options_count(options, "members|offsets|state") > 1) {
        return "--describe takes at most one of these options: --members, --offsets, --state";
    }
    if (options_has(options, "describe") && options_value(options, "state") != NULL) {
        return "--describe does not take a value for --state";
    }
    if (options_has(options, "delete-offsets") &&
        (options_values(options, "group").count != 1 || !options_has(options, "topic"))) {
        return "--delete-offsets takes one --group and at least one --topic";
    }
    if (options_has(options, "dry-run") && options_has(options, "delete|delete-offsets")) {
        return "--dry-run works only with --reset-offsets; nothing was deleted";
    }
    return options_number(options, "timeout", 0) < 0 ? "--timeout must not be negative" : NULL;
}

bool groups_connect(struct command *command)
{
    const struct options *options = command->options;
    if (!command_load_config(command)) {
        return false;
    }
    if (options_has(options, "timeout") ||
        props_take(&command->props, "default.api.timeout.ms") == NULL) {
        props_set(command->arena, &command->props, "default.api.timeout.ms",
                  text_number(command->arena, options_number(options, "timeout", 30000)));
    }
    return command_start_client(command, "adminclient-1");
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    const char *error = check_options(options);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (options_has(options, "validate-regex")) {
        return validate_regex(command);
    }
    if (!groups_connect(command)) {
        return 1;
    }
    if (options_has(options, "list")) {
        return list_groups(command);
    }
    struct strings groups = options_values(options, "group");
    struct group_listings all = {0};
    if (groups.count == 0 && !admin_list_groups(command->client, command->arena, true, &all)) {
        return consumer_groups_fail(command, true);
    }
    command_warn_if_partial(groups.count > 0 || all.is_complete, "groups");
    EACH(group, all) {
        strings_add(command->arena, &groups, group->id);
    }
    strings_sort_unique(&groups);
    return options_has(options, "describe") ? consumer_groups_describe(command, groups)
           : options_has(options, "delete") ? delete_groups(command, groups)
           : options_has(options, RESET)    ? consumer_groups_reset(command, groups)
                                            : consumer_groups_delete_offsets(command, groups);
}

int kafka_consumer_groups_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-consumer-groups",
        "Lists, describes and deletes consumer groups, and resets their offsets.", specs, run};
    return command_main(&spec, count, words);
}
