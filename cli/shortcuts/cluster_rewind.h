/* Waits for the brokers to move groups back after logs have lost their tails. */
#ifndef OTTLA_CLI_SHORTCUTS_CLUSTER_REWIND_H
#define OTTLA_CLI_SHORTCUTS_CLUSTER_REWIND_H

#include "cli/command/command.h"
#include "client/admin/partitions.h"
#include "messages/rewind.h"

struct group_moves {
    struct rewind_groups_response_move *items;
    int32_t count;
    bool is_pending; /* a broker still waits for a coordinator */
    bool is_unknown; /* a broker did not respond */
};

/* The moves of these brokers since the monotonic time. Prints why they are incomplete, if so. */
struct group_moves rewind_await(struct command *command, struct ints brokers, uint64_t since_ms,
                                bool declares);

/* `ottla cluster rewind` */
int people_rewind(struct command *command);

#endif
