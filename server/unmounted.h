/* Keeps a node from formatting a data directory whose disk is not mounted. Such a directory would
 * fill the parent's file system, and its records would vanish when the disk is mounted over them.
 *
 * These functions read the machine's own tables, so no simulator may call them. They block. */
#ifndef OTTLA_SERVER_UNMOUNTED_H
#define OTTLA_SERVER_UNMOUNTED_H

#include <stdbool.h>

struct config;

/* False, with an error in the log, if the directory is not formatted and lies at or below a mount
 * point of /etc/fstab that is not mounted. It need not exist, and nothing is created. */
bool unmounted_check(const char *path);

/* The same for each directory of log.dirs. */
bool unmounted_check_all(const struct config *config);

#endif
