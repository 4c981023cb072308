/* The report of a command that cannot carry everything (base/losses.h), and its exit code. */
#ifndef OTTLA_CLI_SHORTCUTS_LOSS_REPORT_H
#define OTTLA_CLI_SHORTCUTS_LOSS_REPORT_H

#include "cli/command/command.h"

/* `only_with` names the sub-commands, or is null. */
#define OPTION_ACCEPT_LOSS(only_with) \
    {"accept-loss", NULL, "Go ahead without the items that are listed as losses.", 0, only_with}
#define OPTION_DRY_RUN(only_with) \
    {"dry-run", NULL, "List the losses, and change nothing.", 0, only_with}

/* Prints the heading and the losses on stderr, unless there are none. Returns 0 if there are none
 * or they are accepted. Else it names --accept-loss, if the command has it, and returns 1. */
MUST_USE int loss_report(const struct command *command, const char *heading,
                         const struct view *losses, int32_t count, bool is_accepted);

#endif
