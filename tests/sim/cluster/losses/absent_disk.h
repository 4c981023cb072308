/* A node starts once without its disk, as when that is not mounted, and uses an empty one. Later it
 * restarts with its own, which knows nothing of what the node has promised meanwhile. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_ABSENT_DISK_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_ABSENT_DISK_H

struct sim_node;

/* A disk that has not returned when the faults stop, or when records are lost, stays away. */
void absent_disk_inject(struct sim_node *node);

#endif
