/* Restores topics from the scheduled backups under new names, while the faults go on. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_COPIES_RESTORER_H
#define OTTLA_TESTS_SIM_CLUSTER_COPIES_RESTORER_H

#include <stdbool.h>

/* Starts a run. Without a remote store it restores nothing. */
void restorer_start(void);

/* Whether no node knows of a restore in progress. */
bool restorer_is_done(void);

/* Each restored log must have the records that its source had committed below the backup's cut,
 * and then only the abort markers of the transactions that were open there. */
void restorer_check(void);

#endif
