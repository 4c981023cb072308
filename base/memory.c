/* Allocation that aborts instead of failing. */
#include "base/memory.h"

#include <assert.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory_cache.h"

/* The C library keeps small pieces at hand for malloc, but not for calloc. */
enum { SMALL_BYTES = 1024 };

static _Atomic uint64_t allocations;

static void *or_abort(void *memory, size_t size)
{
    atomic_fetch_add_explicit(&allocations, 1, memory_order_relaxed);
    if (memory == NULL) {
        fprintf(stderr, "ottla: out of memory (%zu bytes asked for)\n", size);
        abort();
    }
    return memory;
}

void *memory_new(size_t size)
{
    size = size == 0 ? 1 : size;
    void *kept = memory_cache_take(&size);
    return kept != NULL ? kept : or_abort(malloc(size), size);
}

void *memory_new_zero(size_t count, size_t size)
{
    assert(size > 0);
    if (count <= SMALL_BYTES / size ||
        (count <= SIZE_MAX / size && memory_cache_serves(count * size))) {
        size_t bytes = count == 0 ? size : count * size;
        return memset(memory_new(bytes), 0, bytes);
    }
    return or_abort(calloc(count, size), count * size);
}

void *memory_resize(void *old, size_t count, size_t size)
{
    assert(size > 0);
    assert(count <= SIZE_MAX / size);
    size_t bytes = count == 0 ? size : count * size;
    if (!memory_cache_serves(bytes)) {
        return or_abort(realloc(old, bytes), bytes);
    }
    if (old == NULL) {
        return memory_new(bytes);
    }
    size_t old_bytes = malloc_usable_size(old);
    if (bytes <= old_bytes && bytes >= old_bytes / 2) {
        return old;
    }
    void *memory = memcpy(memory_new(bytes), old, bytes < old_bytes ? bytes : old_bytes);
    memory_free(old);
    return memory;
}

void memory_free(void *memory)
{
    if (memory != NULL && !memory_cache_keep(memory)) {
        free(memory);
    }
}

uint64_t memory_allocations(void)
{
    return atomic_load_explicit(&allocations, memory_order_relaxed);
}

char *memory_copy_text(const char *text)
{
    assert(text != NULL);
    size_t size = strlen(text) + 1;
    return memcpy(memory_new(size), text, size);
}
