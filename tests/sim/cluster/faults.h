/* What goes wrong: kills, power cuts, torn writes, pauses, partitions, slow, stalled, full and
 * failing disks, clock jumps, lost and absent disks. The run's choices (choices.h) say which
 * kinds occur, and how often.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_FAULTS_H
#define OTTLA_TESTS_SIM_CLUSTER_FAULTS_H

#include <stdbool.h>

/* Faults happen from now on. */
void faults_start(void);

/* No more faults; what is broken is mended: nodes start, the network heals, disks are quick. */
void faults_stop(void);

/* Whether faults happen now. */
bool faults_are_active(void);

/* A replica of the current node has won an election, and may fail before its first commit. */
struct group;
void faults_note_election(const struct group *group);

/* Kills the node, perhaps with its power, and starts it a while later. */
struct sim_node;
void faults_restart(struct sim_node *node);

#endif
