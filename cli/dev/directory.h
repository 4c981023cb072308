/* The directory of a dev cluster's data and logs. */
#ifndef OTTLA_CLI_DEV_DIRECTORY_H
#define OTTLA_CLI_DEV_DIRECTORY_H

#include "cli/dev/cluster.h"

/* Opens the directory and sets the cluster id. A null path makes a temporary one, which is removed
 * however the processes end. Prints any error. */
MUST_USE bool dev_directory_open(struct dev_cluster *cluster, const char *path);

/* After the nodes have ended, or a failure to open it. */
void dev_directory_close(struct dev_cluster *cluster);

/* For a new child process: makes the descriptors its 0, 1, 2 and so on, and closes all others. */
void dev_keep_descriptors(int *descriptors, int count);

#endif
