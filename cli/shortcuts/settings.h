/* Settings in the commands for people: of topics, and `ottla cluster config`. */
#ifndef OTTLA_CLI_SHORTCUTS_SETTINGS_H
#define OTTLA_CLI_SHORTCUTS_SETTINGS_H

#include "cli/command/command.h"
#include "client/admin/change_losses.h"
#include "client/util/json.h"

/* Reads each --config, with its unit. Prints a usage error for one without a value. */
MUST_USE bool people_read_settings(const struct command *command, struct props *settings);

/* A row for each setting from `max_source` or a nearer source, and with --all for every one. */
json_t *people_setting_rows(const struct command *command, const struct resource_config *config,
                            enum admin_config_source max_source);

/* Prints what the change would lose. A terminal asks then, and a script needs --accept-loss. True
 * if the change is to be made; otherwise `code` is the exit code. A dry run ends here. */
MUST_USE bool people_accept_change(struct command *command, const struct planned_change *change,
                                   int *code);

/* Returns the exit code. */
int people_broker_config(struct command *command);

#endif
