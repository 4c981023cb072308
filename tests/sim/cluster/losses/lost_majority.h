/* A fault in the lull of the main run: one replica falls behind, and the brokers of the others
 * stop. The operator does not wait for them, and requests unclean elections. Then they return. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_MAJORITY_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_MAJORITY_H

/* Does nothing if the controller quorum needs those brokers. */
void lost_majority_inject(void);

#endif
