/* A node starts once without its disk, as when that is not mounted, and uses an empty one. Later it
 * restarts with its own, which knows nothing of what the node has promised meanwhile. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_ABSENT_DISK_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_ABSENT_DISK_H

struct sim_disk;
struct sim_node;

/* A disk that has not returned when the faults stop, or when records are lost, stays away. */
void absent_disk_inject(struct sim_node *node);

/* The node stops for a volume snapshot and goes on. A while later it returns from that snapshot. */
void absent_disk_inject_snapshot(struct sim_node *node);

/* A volume snapshot: all that the disk's processes see, synced. */
struct sim_disk *absent_disk_copy(const struct sim_disk *from);

#endif
