/* Listing, selecting and deleting the groups of one type. */
#include "cli/tools/consumer_groups/typed.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *check_options(const struct command *command, const struct typed_tool *tool)
{
    const struct options *options = command->options;
    if (options_count(options, "list|describe|delete|delete-offsets|" RESET) != 1) {
        return "Command must include exactly one action: --list, --describe, --delete, "
               "--reset-offsets, --delete-offsets.";
    }
    if (!options_has(options, "list") && options_count(options, "group|all-groups") != 1) {
        return "This action takes one of these options: --group, --all-groups";
    }
    if (options_count(options, tool->views) > 1) {
        return text_format(
            command->arena, "--describe takes at most one of these options: --%s",
            strings_join(command->arena, text_split(command->arena, tool->views, '|'), ", --"));
    }
    if (options_has(options, "describe") && options_value(options, "state") != NULL) {
        return "--describe does not take a value for --state";
    }
    if (options_has(options, "delete-offsets") && options_values(options, "group").count != 1) {
        return "--delete-offsets takes one --group";
    }
    if (options_has(options, RESET) && options_count(options, "dry-run|execute") != 1) {
        return "--reset-offsets takes one of these options: --dry-run, --execute";
    }
    return options_number(options, "timeout", 0) < 0 ? "--timeout must not be negative" : NULL;
}

bool typed_listings(struct command *command, const struct typed_tool *tool,
                    struct group_listings *groups)
{
    struct group_listings all;
    if (!admin_list_groups(command->client, command->arena, false, &all)) {
        return false;
    }
    command_warn_if_partial(all.is_complete, "groups");
    *groups = (struct group_listings){.is_complete = all.is_complete};
    EACH(group, all) {
        if (strcasecmp(group->type, tool->type) == 0) {
            *ARRAY_PUSH(command->arena, *groups) = *group;
        }
    }
    return true;
}

static int list(struct command *command, const struct typed_tool *tool)
{
    assert(options_has(command->options, "list"));
    struct strings states;
    struct group_listings groups;
    if (!groups_read_filter(command, "state", tool->states, &states)) {
        return 1;
    }
    if (!typed_listings(command, tool, &groups)) {
        return tool->fail(command, true);
    }
    struct column columns[] = {{"GROUP", 15, true}, {"STATE"}};
    struct columns table = COLUMNS_OF(command->arena, columns);
    EACH(group, groups) {
        if (!options_has(command->options, "state")) {
            puts(group->id);
        } else if (groups_filter_admits(states, group->state)) {
            COLUMNS_ADD(&table, group->id, group->state);
        }
    }
    if (options_has(command->options, "state")) {
        columns_print(&table);
    }
    return 0;
}

/* The sorted groups of --group or --all-groups. */
static bool select_groups(struct command *command, const struct typed_tool *tool,
                          struct strings *groups)
{
    assert(options_count(command->options, "group|all-groups") == 1);
    struct group_listings all = {0};
    *groups = options_values(command->options, "group");
    if (groups->count == 0 && !typed_listings(command, tool, &all)) {
        return false;
    }
    EACH(group, all) {
        strings_add(command->arena, groups, group->id);
    }
    strings_sort_unique(groups);
    return true;
}

/* Why the group cannot be deleted, as Kafka's tool prints it; or null. DeleteGroups alone would
 * also delete a group of another type. */
static const char *obstacle_of(struct arena *arena, const struct typed_tool *tool,
                               const struct group_listing *listing, const char *id)
{
    if (listing == NULL && strcmp(tool->type, "share") == 0) {
        return text_format(arena, "%s: Group '%s' is not a share group.",
                           failure_exception(KAFKA_GROUP_ID_NOT_FOUND), id);
    }
    if (listing == NULL) {
        return text_format(arena, "%s: Group '%s' does not exist or is not a %s group.",
                           failure_exception(FAILURE_ARGUMENT), id, tool->type);
    }
    if (strcmp(listing->state, "Empty") != 0) {
        return text_format(arena, "%s: %c%s group '%s' is not EMPTY.",
                           failure_exception(KAFKA_NON_EMPTY_GROUP),
                           toupper((unsigned char)tool->type[0]), tool->type + 1, id);
    }
    return NULL;
}

struct strings typed_delete(struct command *command, const struct typed_tool *tool,
                            struct group_listings listings, struct strings groups)
{
    struct arena *arena = command->arena;
    struct strings deleted = {0};
    struct strings failed = {0};
    struct strings due = {0};
    EACH(group, groups) {
        if (obstacle_of(arena, tool, ARRAY_FIND(listings, *group), *group) == NULL) {
            strings_add(arena, &due, *group);
        }
    }
    const struct list_result *next = admin_delete_groups(command->client, arena, due);
    EACH(group, groups) {
        const char *error = obstacle_of(arena, tool, ARRAY_FIND(listings, *group), *group);
        if (error == NULL && !client_check_failure(command->client, next++->failure)) {
            error = failure_text(arena, client_failure(command->client));
        }
        if (error == NULL) {
            strings_add(arena, &deleted, *group);
        } else {
            strings_add(
                arena, &failed,
                text_format(arena, "* Group '%s' could not be deleted due to: %s", *group, error));
        }
    }
    assert(deleted.count + failed.count == groups.count);
    bool is_share = strcmp(tool->type, "share") == 0;
    const char *names = is_share && deleted.count == 0
                            ? ""
                            : text_format(arena, "'%s'", strings_join(arena, deleted, "', '"));
    if (failed.count == 0) {
        printf("Deletion of requested %s groups (%s) was successful.\n", tool->type, names);
        return deleted;
    }
    printf("\nError: Deletion of some %s groups failed:\n%s\n", tool->type,
           strings_join(arena, failed, "\n"));
    if (deleted.count > 0) {
        printf("\nThese %s groups were deleted successfully: %s%s\n", tool->type, names,
               is_share ? "" : ".");
    }
    return deleted;
}

int typed_run(struct command *command, const struct typed_tool *tool, const char *error,
              int (*act)(struct command *command, struct strings groups))
{
    error = error != NULL ? error : check_options(command, tool);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!groups_connect(command)) {
        return 1;
    }
    if (options_has(command->options, "list")) {
        return list(command, tool);
    }
    struct strings groups;
    return select_groups(command, tool, &groups) ? act(command, groups)
                                                 : tool->fail(command, tool->names_exception);
}

void typed_add_state(struct arena *arena, struct columns *table,
                     const struct group_description *group, const char *gap)
{
    const struct node_info *coordinator = &group->coordinator;
    assert(coordinator->address.host != NULL);
    COLUMNS_ADD(table, group->id,
                text_format(arena, "%s:%d%s(%d)", coordinator->address.host,
                            coordinator->address.port, gap, coordinator->id),
                group->assignor, group->state, text_number(arena, group->epoch),
                text_number(arena, group->assignment_epoch),
                text_number(arena, group->members.count));
}
