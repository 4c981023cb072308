/* Keeps freed memory for reuse, so that steady traffic does not call malloc.
 *
 * A thread that has started a cache keeps small pieces by size class, and exchanges them in batches
 * with a depot that all such threads share. The pieces are ordinary malloc memory. base/memory.h is
 * the interface for callers. With AddressSanitizer nothing is kept, so that it sees every misuse.
 */
#ifndef OTTLA_BASE_MEMORY_CACHE_H
#define OTTLA_BASE_MEMORY_CACHE_H

#include <stdbool.h>
#include <stddef.h>

enum {
    MEMORY_CACHE_PIECE_MAX_BYTES = 72 * 1024,
    MEMORY_CACHE_THREAD_MAX_BYTES = 1024 * 1024,
};

/* Sets the max bytes in the depot. It starts at 0. */
void memory_cache_set_limit(size_t bytes);

/* Gives the calling thread a cache. The thread must stop it before it ends. */
void memory_cache_start(void);

/* Frees the calling thread's cache, and empties the depot if it was the last one. */
void memory_cache_stop(void);

/* Moves the calling thread's pieces to the depot. */
void memory_cache_flush(void);

/* Frees the pieces that have stayed in the depot since the previous call, or `all` of them. */
void memory_cache_trim(bool all);

/* The bytes in the depot. */
size_t memory_cache_depot_bytes(void);

/* For memory.c: a kept piece of at least `*size` bytes. If there is none, returns null and rounds
 * `*size` up to what should be allocated. */
void *memory_cache_take(size_t *size);

/* For memory.c: whether a piece of this size would come from the calling thread's cache. */
bool memory_cache_serves(size_t size);

/* For memory.c: keeps a piece from malloc, or returns false. */
bool memory_cache_keep(void *memory);

#endif
