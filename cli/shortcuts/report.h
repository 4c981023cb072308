/* The output of a command: one JSON value, printed as it is with --json and as text without. */
#ifndef OTTLA_CLI_SHORTCUTS_REPORT_H
#define OTTLA_CLI_SHORTCUTS_REPORT_H

#include "cli/command/command.h"
#include "client/util/json.h"

/* As text, an array of objects is a table, and an object is a list of fields followed by its
 * tables. Numbers whose key ends in _bytes get a unit. `if_empty` replaces an empty table. Drops
 * the reference, and returns 0. */
int report_print(const struct command *command, json_t *report, const char *if_empty);

/* Prints the sentence, or with --json the value. Drops the reference, and returns 0. */
int report_done(const struct command *command, json_t *report, const char *sentence);

/* The text with control characters and invalid UTF-8 as \xNN, so that it is safe on a terminal. */
const char *report_printable(struct arena *arena, struct view text);

/* "1.5 MiB" */
const char *report_bytes(struct arena *arena, int64_t bytes);

#endif
