/* `ottla server --print-settings`: the effective configuration, without starting a broker. */
#ifndef OTTLA_CLI_SETTINGS_H
#define OTTLA_CLI_SETTINGS_H

#include <stdio.h>

struct config;

/* Prints key=value for every key that is set, with passwords hidden, and logs the keys that have no
 * effect. Exit code: 1 when the keys or listeners would stop a start, else 0. */
int settings_print(const struct config *config);

/* Prints a value and a line break, with the escapes of a properties file. */
void settings_print_value(FILE *out, const char *value);

#endif
