/* `ottla takeover`, and the takeover at a broker's start. */
#ifndef OTTLA_CLI_TAKEOVER_H
#define OTTLA_CLI_TAKEOVER_H

#include "cli/takeover/takeover.h"

/* Supplies the callbacks of the options. Returns the exit code. */
int takeover_command(const struct config *config, struct takeover_options options);

#endif
