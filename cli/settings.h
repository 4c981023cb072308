/* `ottla server --print-settings`: the effective configuration, without starting a broker. */
#ifndef OTTLA_CLI_SETTINGS_H
#define OTTLA_CLI_SETTINGS_H

struct config;

/* Prints key=value for every key that is set, with passwords hidden, and logs the keys that have no
 * effect. Exit code: 1 when the keys or listeners would stop a start, else 0. */
int settings_print(const struct config *config);

#endif
