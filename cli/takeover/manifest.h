/* The manifest of a takeover, a JSON file: the number of data directories, and each topic's id and
 * log end offsets. An undo compares the logs with it. */
#ifndef OTTLA_CLI_TAKEOVER_MANIFEST_H
#define OTTLA_CLI_TAKEOVER_MANIFEST_H

#include "cli/takeover/staging.h"
#include "cli/takeover/workspace.h"

/* Writes it to the workspace's first directory, without a sync. */
bool manifest_write(const struct workspace *workspace, const struct staging *staging);

/* Fails if a directory of the takeover is missing. */
bool manifest_check_dirs(const struct workspace *workspace);

/* Prints what the logs have gained since the takeover. */
bool manifest_print_changes(const struct workspace *workspace);

#endif
