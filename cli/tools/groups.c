/* kafka-groups: lists groups of all types (KIP-1043). */
#include <assert.h>
#include <string.h>
#include <strings.h>

#include "client/admin/groups.h"
#include "cli/command/columns.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"list", NULL, "List the groups."},
    {"group-type", "type", "Only groups of this type: classic, consumer, share or streams."},
    {"protocol", "protocol", "Only groups of this protocol type."},
    {"consumer", NULL, "Only consumer groups, of either type."},
    {"share", NULL, "Only share groups."},
    {"streams", NULL, "Only streams groups."},
    {0},
};

static const char *wanted_type(const struct options *options)
{
    return options_has(options, "share")     ? "share"
           : options_has(options, "streams") ? "streams"
                                             : options_value(options, "group-type");
}

static void print_groups(const struct command *command, struct group_listings groups)
{
    assert(options_has(command->options, "list"));
    const char *type = wanted_type(command->options);
    const char *protocol = options_value(command->options, "protocol");
    struct column columns[] = {{"GROUP", 20, true}, {"TYPE", 20, true}, {"PROTOCOL", 20, true}};
    struct columns table = COLUMNS_OF(command->arena, columns);
    EACH(group, groups) {
        if ((type == NULL || strcasecmp(type, group->type) == 0) &&
            (protocol == NULL || strcmp(protocol, group->protocol) == 0)) {
            COLUMNS_ADD(&table, group->id, group->type, group->protocol);
        }
    }
    /* All columns have one width, and the rows, but not the titles, end with a space. */
    int width = 0;
    EACH(column, table) {
        width = column->width > width ? column->width : width;
    }
    printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL");
    for (int32_t i = 0; i < table.cells.count; i++) {
        const char *cell = table.cells.items[i];
        assert(text_width(cell) <= width);
        printf("%s%*s %s", cell, width - text_width(cell), "", i % 3 == 2 ? "\n" : "");
    }
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    const char *type = wanted_type(options);
    if (!options_has(options, "list")) {
        return command_usage_error(command, "Command must include exactly one action: --list.");
    }
    if (options_count(options, "consumer|share|streams") +
            options_has(options, "group-type|protocol") >
        1) {
        return command_usage_error(command, "--consumer, --share and --streams can't be used with "
                                            "another filter");
    }
    if (type != NULL && strcasecmp(type, "classic") != 0 && strcasecmp(type, "consumer") != 0 &&
        strcasecmp(type, "share") != 0 && strcasecmp(type, "streams") != 0) {
        return command_usage_error(command, "--group-type must be a valid group type.");
    }
    struct group_listings groups;
    if (!command_connect(command)) {
        return 1;
    }
    if (!admin_list_groups(command->client, command->arena, options_has(options, "consumer"),
                           &groups)) {
        printf("Error while executing groups command : %s\n",
               client_failure(command->client).message);
        return command_client_error(command);
    }
    print_groups(command, groups);
    command_warn_if_partial(groups.is_complete, "groups");
    return 0;
}

int kafka_groups_main(int count, char **words)
{
    static const struct command_spec spec = {"kafka-groups", "Lists groups of all types.", specs,
                                             run};
    return command_main(&spec, count, words);
}
