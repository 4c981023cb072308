/* The output of a command: one JSON value, printed as it is with --json and as text without. */
#ifndef OTTLA_CLI_SHORTCUTS_REPORT_H
#define OTTLA_CLI_SHORTCUTS_REPORT_H

#include "cli/command/command.h"
#include "client/util/json.h"

/* As text, an array of objects is a table, and an object is a list of fields followed by its
 * tables. Numbers whose key ends in _bytes get a unit. `if_empty` replaces an empty table. Drops
 * the reference, and returns 0. */
int report_print(const struct command *command, json_t *report, const char *if_empty);

/* A long table, whose JSON values need not exist at once. Start it zeroed. */
struct report_rows {
    struct {
        struct table_column *items;
        int32_t count;
    } columns;
    int32_t row_count;
};

/* Adds an object and drops the reference. With --json it is printed at once, on one line. */
void report_add_row(const struct command *command, struct report_rows *rows, json_t *row);

/* Prints the table, or the end of the JSON array. */
void report_end_rows(const struct command *command, const struct report_rows *rows,
                     const char *if_empty);

/* Prints the sentence, or with --json the value. Drops the reference, and returns 0. */
int report_done(const struct command *command, json_t *report, const char *sentence);

/* "45s", "12m", "3h" or "9d", rounded down. */
const char *report_duration(struct arena *arena, int64_t ms);

/* A new string such as "2026-01-31T08:30:00Z", or JSON's null for a negative time. */
json_t *report_time(int64_t time_ms);

/* "1.5 MiB" */
const char *report_bytes(struct arena *arena, int64_t bytes);

#endif
