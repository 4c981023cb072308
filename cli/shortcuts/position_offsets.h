/* Finds a position in the logs of a cluster. A failure is in client_failure(). */
#ifndef OTTLA_CLI_SHORTCUTS_POSITION_OFFSETS_H
#define OTTLA_CLI_SHORTCUTS_POSITION_OFFSETS_H

#include "cli/command/command.h"
#include "cli/shortcuts/position.h"
#include "client/admin/offsets.h"

/* The offset of the position in each of the sorted partitions. A time after the last record is the
 * log's end, which is read first, so a record that arrives meanwhile lies behind the result.
 * An offset must be within each partition that has records, and within at least one. */
MUST_USE bool position_offsets(struct command *command, struct topic_partitions partitions,
                               struct position position, struct partition_offsets *offsets);

/* How many offsets lie between the logs' starts and these. */
MUST_USE bool position_count_before(struct command *command, struct partition_offsets offsets,
                                    int64_t *count);

#endif
