/* A fault in the lull of the main run: most or all of the dedicated controllers lose their disks or
 * their journals, and the cluster continues by `ottla recover`. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_CONTROLLERS_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_CONTROLLERS_H

/* Returns when all controllers are voters again. */
void lost_controllers_inject(void);

#endif
