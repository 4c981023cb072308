/* The file quorum.recovery: the latest run of `ottla recover` that this node knows of.
 *
 * Its state is not 0 while the command writes, and the node does not start then. A node without
 * the file gets a link only if it has a batch from after the recovery. */
#ifndef OTTLA_BROKER_QUORUM_RECOVERY_RECOVERY_FILE_H
#define OTTLA_BROKER_QUORUM_RECOVERY_RECOVERY_FILE_H

#include "base/status.h"
#include "broker/peer/histories.h"

#define RECOVERY_FILE "quorum.recovery"

/* The values are stored. A node does not start unless the state is RECOVERY_COMPLETE. */
enum recovery_state {
    RECOVERY_COMPLETE = 0,
    RECOVERY_WRITING = 1, /* the command appends to the node's own metadata log */
    RECOVERY_COPYING = 2, /* it fills an empty directory from another node's */
};

/* Without a file, the recovery is all zero and complete. Logs any failure. */
MUST_USE enum status recovery_file_read(const char *directory, struct history_recovery *recovery,
                                        enum recovery_state *state);

/* Replaces the file. Durable; blocks. */
MUST_USE enum status recovery_file_write(const char *directory, struct history_recovery recovery,
                                         enum recovery_state state);

#endif
