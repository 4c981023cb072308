/* Drops root's privileges to the owner of the data directory. */
#ifndef OTTLA_CLI_CONTAINER_OWNER_H
#define OTTLA_CLI_CONTAINER_OWNER_H

#include "base/status.h"
#include "cli/container/plan.h"

/* Creates the configuration's data directories. A process that is root then continues as the owner
 * of the plan's; a new or empty directory of root's first goes to the owner of the secrets, or to
 * the image's user. Existing files keep their owner, and the secrets stay readable. `open_file` is
 * a descriptor, or -1, whose file goes to the same user. STATUS_IO, logged, when the process cannot
 * write to the directory in the end. */
MUST_USE enum status owner_become(struct plan *plan, const struct config *config, int open_file);

#endif
