/* Empties a data directory for a new cluster, and deletes nothing: its files move to previous/TIME.
 * They gather in previous/moving first, so the next start can finish the move after a crash. */
#ifndef OTTLA_STORAGE_DIRS_PREVIOUS_CLUSTER_H
#define OTTLA_STORAGE_DIRS_PREVIOUS_CLUSTER_H

#include "base/status.h"

/* Records that the directory is to be emptied. Durable. Both functions log a failure. */
MUST_USE enum status previous_cluster_begin(const char *directory);

/* Empties it if that is recorded. The directory must not be open. */
MUST_USE enum status previous_cluster_finish(const char *directory);

#endif
