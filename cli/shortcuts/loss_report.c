/* Prints losses. They go to stderr, so that --json output stays one value. */
#include "cli/shortcuts/loss_report.h"

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"

int loss_report(const struct command *command, const char *heading, const struct view *losses,
                int32_t count, bool is_accepted)
{
    if (count <= 0) {
        return 0;
    }
    people_progress("%s", "");
    fflush(stdout);
    command_error("%s", heading);
    for (int32_t i = 0; i < count; i++) {
        command_error("  - %s", text_printable(command->arena, losses[i]));
    }
    if (!is_accepted && options_define(command->options, "accept-loss")) {
        command_error("Remove the causes, or give --accept-loss.");
    }
    return is_accepted ? 0 : 1;
}
