/* Chooses the data directory of a container from the volumes that are mounted in it. */
#ifndef OTTLA_CLI_CONTAINER_VOLUME_H
#define OTTLA_CLI_CONTAINER_VOLUME_H

#include <stdbool.h>

#include "base/status.h"
#include "cli/container/mounts.h"
#include "cli/container/plan.h"

/* Sets the plan's data_path and stored identity, and log.dirs unless the user's value holds. Logs
 * the choice, and a warning when the data will not outlive the container. Changes no file.
 * STATUS_INVALID, logged, when a volume holds Kafka's data or two hold Ottla's. An I/O error
 * fails it too, if the directory that cannot be read might change the choice. */
MUST_USE enum status volume_choose(struct plan *plan, const struct config *config);

/* Records in a new directory that it is not inherited. A failure is logged. */
MUST_USE enum status volume_mark(struct plan *plan);

/* The container's mount table; empty, with a warning, if it cannot be read. */
void volume_read_mounts(struct plan *plan, struct mounts *mounts);

/* Whether the directory is empty, apart from lost+found. */
MUST_USE enum status volume_is_fresh(const char *path, bool *is_fresh);

#endif
