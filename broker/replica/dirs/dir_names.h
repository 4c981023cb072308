/* Gives an opening log the directory at its path, unless another topic needs that.
 *
 * Where a data directory ignores case, two unwritten logs could both find their path free. A
 * replica therefore creates its directories when it opens, under a lock. One that does not get
 * them is offline like an unreadable one, and tries again. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_DIR_NAMES_H
#define OTTLA_BROKER_REPLICA_DIRS_DIR_NAMES_H

#include <stdbool.h>

#include "base/status.h"

struct group;
struct log_identity;

/* Removes the directory of a deleted topic of this name, and creates the log's own if there is
 * none. STATUS_BUSY: another topic has the directory, which is logged. Blocks. */
MUST_USE enum status dir_names_take(const struct group *group, const struct log_identity *identity);

/* Clears the path if its directory has no topic id. A power failure leaves such a one of a new log,
 * which may be of a deleted topic of this name. It is removed if the journal or the leader has all
 * that this topic has written to it (`is_replayed`), and else moved aside. Blocks. */
MUST_USE enum status dir_names_clear_unknown(const struct group *group,
                                             const struct log_identity *identity, bool is_replayed);

#endif
