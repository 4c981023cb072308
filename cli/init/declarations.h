/* Loads the manifest that a node applies at its start. */
#ifndef OTTLA_CLI_INIT_DECLARATIONS_H
#define OTTLA_CLI_INIT_DECLARATIONS_H

#include "broker/config/config.h"
#include "client/provision/manifest.h"

/* Adds ottla.init.file, finishes the manifest, and checks its topics against this broker's rules.
 * An error is logged. A node that is only a controller reads no file. */
MUST_USE bool declarations_load(struct manifest *manifest, const struct config *config);

#endif
