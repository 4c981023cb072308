/* The free space of a data directory, and its reserve.
 *
 * The disk counts as full while less than half of the reserve's size is free. Producers are then
 * rejected, and everything else goes on in the remaining space. Other programs may take that too,
 * so the reserve is an allocated file, which shrinks whenever a write finds no space.
 *
 * All functions may be called from any thread. A null disk_space is never full and has no reserve.
 */
#ifndef OTTLA_STORAGE_SPACE_DISK_SPACE_H
#define OTTLA_STORAGE_SPACE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct disk_space;

/* The reserve is `reserve_bytes`, but at most an eighth of the file system. If no space is free, a
 * part of an existing reserve is released for the start. */
struct disk_space *disk_space_new(const char *directory, uint64_t reserve_bytes);
void disk_space_free(struct disk_space *space);

/* Measures the free space, and logs if the state changes. `unwritten_change_bytes` is the growth of
 * the caller's accepted but unwritten data since its last call. */
void disk_space_check(struct disk_space *space, int64_t unwritten_change_bytes);

/* Whether producers must be rejected. */
bool disk_space_is_full(const struct disk_space *space);

/* Whether neither free space nor a reserve is left. */
bool disk_space_is_exhausted(const struct disk_space *space);

/* A write of about `wanted_bytes` found no space: the disk is full. Releases that much of the
 * reserve, and returns false if none is left. Blocks. */
bool disk_space_release(struct disk_space *space, uint64_t wanted_bytes);

/* Allocates the missing part of the reserve, unless the disk is full. Blocks. */
void disk_space_refill(struct disk_space *space);

#endif
