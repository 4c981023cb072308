/* The gaps of groups (broker/coordinator/group/gaps.h), in a run with the limit of a disk.
 *
 * One group stays at offset 0 of the trimmed topic. In the end its gaps must be exactly what that
 * topic has lost, and none may blame retention. In any run, no group is reset or loses its offsets,
 * so no gap may say so. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_RETENTION_MISSED_RECORDS_H
#define OTTLA_TESTS_SIM_CLUSTER_RETENTION_MISSED_RECORDS_H

#include <stdbool.h>

/* Starts that group's client, if the run has such a limit. */
void missed_records_start(void);

/* After the clients have stopped: whether the gaps have reached the leader's log start offset. */
bool missed_records_are_done(void);

#endif
