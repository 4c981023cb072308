/* kafka-share-groups. */
#include <assert.h>
#include <string.h>

#include "client/admin/share_groups.h"
#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/typed.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"list", NULL, "List the share groups."},
    {"describe", NULL, "Show the offsets and the lag, the members or the state of groups."},
    {"delete", NULL, "Delete groups that have no members."},
    {RESET, NULL, "Set the start offsets of one group that has no members."},
    {"delete-offsets", NULL, "Delete the state of one group for topics."},
    {"group", "id", "A share group.", OPTION_REPEATS, "describe|delete|" RESET "|delete-offsets"},
    {"all-groups", NULL, "All share groups.", 0, "describe|delete"},
    {"topic", "topic[:0,1,...]", "A topic; for a reset, also some of its partitions.",
     OPTION_REPEATS, RESET "|delete-offsets"},
    {"all-topics", NULL, "All topics of the group.", 0, RESET},
    {"offsets", NULL, "Show start offsets and lag; the default view.", 0, "describe"},
    {"members", NULL, "Show the members.", 0, "describe"},
    {"state", "state,...", "Show the state; with --list, filter by it.", OPTION_OPTIONAL_VALUE,
     "describe|list"},
    {"verbose", NULL, "Show epochs too.", 0, "describe"},
    {"to-earliest", NULL, "Reset to the log start offset.", 0, RESET},
    {"to-latest", NULL, "Reset to the log end offset.", 0, RESET},
    {"to-current", NULL, "Reset to the group's start offset.", 0, RESET},
    {"to-offset", "offset", "Reset to this offset.", OPTION_INT64, RESET},
    {"to-datetime", "time", "Reset to a time: YYYY-MM-DDTHH:mm:ss.sss, UTC unless a zone follows.",
     0, RESET},
    {"from-file", "file", "Reset to the offsets in a CSV file.", 0, RESET},
    {"dry-run", NULL, "Only show the new offsets.", 0, RESET},
    {"execute", NULL, "Set the new offsets."},
    {"export", NULL, "Print the new offsets as CSV.", 0, RESET},
    {"timeout", "ms", "The limit for each request with its retries (default 30000).", OPTION_INT32},
    {0},
};

static int fail(const struct command *command, bool with_exception)
{
    struct failure failure = client_failure(command->client);
    printf("\nError: Executing share group command failed due to %s\n",
           with_exception ? failure_text(command->arena, failure) : failure.message);
    command_client_error(command);
    return consumer_groups_exit_code(command);
}

static const struct typed_tool tool = {"share", "Stable,Dead,Empty", "members|offsets|state", fail};

static void note_state(const struct group_description *group)
{
    assert(group->type == GROUP_TYPE_SHARE);
    if (strcmp(group->state, "Dead") == 0) {
        printf("\nError: Share group '%s' does not exist.\n", group->id);
    } else if (strcmp(group->state, "Empty") == 0) {
        command_error("\nShare group '%s' has no active members.", group->id);
    }
}

static bool print_offsets(struct command *command, const char *group, struct share_offsets offsets)
{
    struct arena *arena = command->arena;
    if (!client_check_failure(command->client, offsets.failure)) {
        return false;
    }
    if (offsets.count == 0) {
        printf("\nShare group '%s' has no offset information.\n", group);
        return true;
    }
    struct column columns[] = {
        {"GROUP", 15, true},
        {"TOPIC", 15, true},
        {"PARTITION", 10},
        {options_has(command->options, "verbose") ? "LEADER-EPOCH" : NULL, 13},
        {"START-OFFSET", 13},
        {"LAG"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(offset, offsets) {
        COLUMNS_ADD(&table, group, offset->key.topic, text_number(arena, offset->key.partition),
                    groups_number_if(arena, offset->leader_epoch >= 0, offset->leader_epoch),
                    groups_number_if(arena, offset->start >= 0, offset->start),
                    groups_number_if(arena, offset->lag >= 0, offset->lag));
    }
    putchar('\n');
    columns_print(&table);
    return true;
}

static void print_members(struct command *command, const struct group_description *group)
{
    struct arena *arena = command->arena;
    struct column columns[] = {
        {"GROUP", 15, true}, {"CONSUMER-ID", 15, true},
        {"HOST", 15, true},  {"CLIENT-ID", 15, true},
        {"#PARTITIONS", 12}, {options_has(command->options, "verbose") ? "MEMBER-EPOCH" : NULL, 13},
        {"ASSIGNMENT"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(member, group->members) {
        COLUMNS_ADD(&table, group->id, member->id, member->host, member->client_id,
                    text_number(arena, member->assignment.count), text_number(arena, member->epoch),
                    member->assignment.count > 0 ? groups_assignment_text(arena, member->assignment)
                                                 : "");
    }
    note_state(group);
    if (group->members.count > 0) {
        putchar('\n');
        columns_print(&table);
    }
}

static void print_state(struct command *command, const struct group_description *group)
{
    struct arena *arena = command->arena;
    bool is_verbose = options_has(command->options, "verbose");
    struct column columns[] = {
        {"GROUP", 15, true},
        {"COORDINATOR (ID)", 25, true},
        {NULL}, /* the assignor */
        {"STATE", 15},
        {is_verbose ? "GROUP-EPOCH" : NULL, 12},
        {is_verbose ? "ASSIGNMENT-EPOCH" : NULL, 17},
        {"#MEMBERS"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    typed_add_state(arena, &table, group, "  ");
    note_state(group);
    putchar('\n');
    columns_print(&table);
}

static int describe(struct command *command, struct strings groups)
{
    const struct group_description *described =
        admin_describe_share_groups(command->client, command->arena, groups);
    if (!admin_check_groups(command->client, described, groups.count)) {
        return fail(command, true);
    }
    const struct share_offsets *offsets = admin_list_share_offsets(
        command->client, command->arena,
        options_has(command->options, "members|state") ? (struct strings){0} : groups);
    EACH_OF(group, described, groups.count) {
        if (options_has(command->options, "members")) {
            print_members(command, group);
        } else if (options_has(command->options, "state")) {
            print_state(command, group);
        } else if (!print_offsets(command, group->id, offsets[group - described])) {
            return fail(command, false);
        }
    }
    return 0;
}

static int reset_offsets(struct command *command, struct strings groups)
{
    assert(groups.count == 1);
    struct client *client = command->client;
    struct arena *arena = command->arena;
    const char *id = groups.items[0];
    struct reset reset = {command};
    const char *error = groups_parse_reset(&reset, "topic", "all-topics");
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    const struct group_description group = *admin_describe_share_groups(client, arena, groups);
    struct partition_offsets starts = {0};
    struct reset_plan plan = {0};
    bool exists = client_check_failure(client, group.failure);
    if (!exists && client_failure(client).code != KAFKA_GROUP_ID_NOT_FOUND) {
        return command_error("%s", client_failure(client).message);
    }
    if (exists && strcmp(group.state, "Empty") != 0 && strcmp(group.state, "Dead") != 0) {
        return command_error("Share group '%s' is not empty.", id);
    }
    if ((exists && !admin_share_start_offsets(client, arena, id, &starts)) ||
        !groups_plan_resets(&reset, groups, &starts, &plan) ||
        (options_has(command->options, "execute") &&
         !admin_alter_share_offsets(client, arena, id, plan))) {
        return fail(command, false);
    }
    groups.count = plan.count > 0 ? 1 : 0;
    groups_print_plans(command, groups, &plan, false);
    return 0;
}

static void print_deletion_failure(struct arena *arena, struct failure failure)
{
    switch (failure.code) {
    case KAFKA_NONE:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        break;
    case KAFKA_INVALID_GROUP_ID:
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_NON_EMPTY_GROUP:
        printf("\nError: %s\n", failure.message);
        break;
    default:
        printf("\nError: Encounter some unknown error: %s\n", failure_text(arena, failure));
    }
}

static int delete_offsets(struct command *command, const char *group)
{
    struct arena *arena = command->arena;
    struct strings topics = options_values(command->options, "topic");
    struct partition_results results = {0};
    strings_sort_unique(&topics);
    assert(topics.count > 0);
    bool is_done = admin_delete_share_offsets(command->client, arena, group, topics, &results);
    struct failure whole = is_done ? failure_of(arena, FAILURE_PROTOCOL,
                                                VIEW_LITERAL("The response lacks this topic."))
                                   : client_failure(command->client);
    struct failure first = {0};
    struct column columns[] = {{"TOPIC", 15, true}, {"STATUS"}};
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(topic, topics) {
        const struct partition_result *result =
            ADMIN_FIND(results, ((struct topic_partition){*topic, -1}));
        struct failure failure = result != NULL ? result->failure : whole;
        first = first.code != KAFKA_NONE ? first : failure;
        COLUMNS_ADD(&table, *topic,
                    failure.code == KAFKA_NONE ? "Successful"
                                               : text_format(arena, "Error: %s", failure.message));
    }
    print_deletion_failure(arena, first);
    putchar('\n');
    columns_print(&table);
    return is_done ? 0 : consumer_groups_exit_code(command);
}

static const char *check_options(const struct command *command)
{
    const struct options *options = command->options;
    if (options_has(options, "delete-offsets") && !options_has(options, "topic")) {
        return "--delete-offsets takes one --group and at least one --topic";
    }
    if (options_has(options, RESET) && options_values(options, "group").count != 1) {
        return "--reset-offsets takes one --group";
    }
    if (options_count(options, "topic|all-topics|from-file") > 1) {
        return "--reset-offsets takes one of these options: --all-topics, --from-file, --topic";
    }
    return NULL;
}

static int act(struct command *command, struct strings groups)
{
    const struct options *options = command->options;
    struct group_listings listings;
    if (options_has(options, "delete")) {
        if (!typed_listings(command, &tool, &listings)) {
            return fail(command, false);
        }
        typed_delete(command, &tool, listings, groups);
        return 0;
    }
    return options_has(options, "describe") ? describe(command, groups)
           : options_has(options, RESET)    ? reset_offsets(command, groups)
                                            : delete_offsets(command, groups.items[0]);
}

static int run(struct command *command)
{
    return typed_run(command, &tool, check_options(command), act);
}

int kafka_share_groups_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-share-groups",
        "Lists, describes and deletes share groups, and resets their start offsets.", specs, run};
    return command_main(&spec, count, words);
}
