/* The variables and defaults of images that docs/reference/image.md lists under "Other images". */
#ifndef OTTLA_CLI_CONTAINER_FAMILIES_H
#define OTTLA_CLI_CONTAINER_FAMILIES_H

#include "cli/container/plan.h"

/* Sets the KAFKA_ variables that those images derive from their own, where they are not set. */
void families_take_variables(struct plan *plan);

/* The variables of those images that decide on access or retention, and were not applied. */
struct strings families_unmet_variables(struct plan *plan, const struct config *config);

/* The host that the stack's image advertises by default, if that is the container's IP address;
 * else null. */
const char *families_default_host(struct plan *plan);

/* Adds the defaults of confluent-local, if the settings work only with them. Returns whether. */
bool families_derive_confluent_local(struct plan *plan, const struct config *config);

#endif
