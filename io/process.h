/* Figures of this process, from /proc. Each is -1 if /proc does not give it. */
#ifndef OTTLA_IO_PROCESS_H
#define OTTLA_IO_PROCESS_H

#include <stdint.h>

/* The number after the key in a file of "key: number" lines. */
int64_t process_number(const char *path, const char *key);

/* The resident memory. */
int64_t process_resident_bytes(void);

#endif
