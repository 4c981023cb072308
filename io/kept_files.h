/* Copies in memory of files that the process can no longer read once it has changed its user. */
#ifndef OTTLA_IO_KEPT_FILES_H
#define OTTLA_IO_KEPT_FILES_H

#include <stdbool.h>

enum { KEPT_FILES_MAX = 64, KEPT_FILE_MAX_BYTES = 16 * 1024 * 1024 };

/* Copies a regular file, while the process has one thread. False on a failure or at a limit. */
bool kept_files_add(const char *path);

/* The path at which to read the file: that of its copy, if it has one and is not readable. */
const char *kept_files_path(const char *path);

#endif
