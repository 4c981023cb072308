/* The names of a data directory. Clients see a relative entry of log.dirs as an absolute path, as
 * in Kafka, and may use either form. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_DIR_PATH_H
#define OTTLA_BROKER_CONFIG_SYNTAX_DIR_PATH_H

#include <limits.h>
#include <stdbool.h>

#include "base/view.h"

/* The absolute form of an entry, in `space`. The entry itself if it is absolute, if the working
 * directory is unknown, or if the result would not fit. */
struct view dir_path_absolute(struct view entry, char space[PATH_MAX]);

/* Whether `name` is the entry or its absolute form. */
bool dir_path_matches(struct view name, struct view entry);

#endif
