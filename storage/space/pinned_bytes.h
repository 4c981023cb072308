/* The size of files outside a node's logs that keep disk space from being freed. The owner of
 * those files records it in the metadata directory, and the node only reports it. */
#ifndef OTTLA_STORAGE_SPACE_PINNED_BYTES_H
#define OTTLA_STORAGE_SPACE_PINNED_BYTES_H

#include <stdint.h>

/* One decimal number. */
#define PINNED_BYTES_NAME "pinned.bytes"

/* 0 if the directory has no valid file. Blocks. */
int64_t pinned_bytes_read(const char *directory);

#endif
