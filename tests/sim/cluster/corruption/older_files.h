/* A disk that returns an older version of one file, as after a flush that it has ignored. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_OLDER_FILES_H
#define OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_OLDER_FILES_H

struct sim_node;

/* Remembers one of the node's files. Some time later, if the file has changed and the node may lose
 * data, the node restarts with that version. One file at a time. */
void older_files_inject(struct sim_node *node);

/* Forgets the file; before the disks are freed. */
void older_files_end(void);

#endif
