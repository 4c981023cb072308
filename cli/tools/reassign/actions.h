/* The actions of kafka-reassign-partitions. They return false with the reason in client_failure();
 * the message of a FAILURE_ARGUMENT is complete. */
#ifndef OTTLA_CLI_TOOLS_REASSIGN_ACTIONS_H
#define OTTLA_CLI_TOOLS_REASSIGN_ACTIONS_H

#include "client/admin/plans/plan_files.h"
#include "cli/command/command.h"

/* --generate */
MUST_USE bool reassign_generate(struct command *command);

/* The current replicas and log directories of the sorted partitions, or of all partitions of the
 * topics if `keys` is null. */
MUST_USE bool reassign_current_plan(struct command *command, struct strings topics,
                                    const struct topic_partitions *keys, struct plan *plan);

/* A replica whose entry in a plan names a log directory. */
struct log_move {
    int32_t broker;
    struct topic_partition key;
    const char *target;
    const char *current; /* this and the next: set by reassign_find_logs; null: none */
    const char *future;
};

/* Sorted by broker, then by partition. */
struct log_moves {
    struct log_move *items;
    int32_t count;
};

/* The moves of a plan. */
struct log_moves reassign_log_moves(struct arena *arena, struct plan plan);

/* Looks up where the replicas are. */
MUST_USE bool reassign_find_logs(struct command *command, struct log_moves moves);

/* Prints the state of each move. Returns whether one is in progress. */
bool reassign_print_logs(struct log_moves moves);

/* Starts the moves, waiting up to --timeout for replicas that are still being created. */
MUST_USE bool reassign_start_logs(struct command *command, struct log_moves moves);

#endif
