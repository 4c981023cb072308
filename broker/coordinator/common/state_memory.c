/* An allocation counts with the size that the allocator gave it. */
#include "broker/coordinator/common/state_memory.h"

#include <malloc.h>
#include <stdlib.h>

#include "base/memory.h"

static _Thread_local int64_t changes[STATE_KINDS];

static int64_t size_of(void *memory)
{
    return memory != NULL ? (int64_t)(malloc_usable_size(memory) + sizeof(size_t)) : 0;
}

void *state_new(size_t count, size_t size)
{
    void *memory = memory_new_zero(count, size);
    changes[STATE_GROUPS] += size_of(memory);
    return memory;
}

void *state_resize(void *old, size_t count, size_t size)
{
    changes[STATE_GROUPS] -= size_of(old);
    void *memory = memory_resize(old, count, size);
    changes[STATE_GROUPS] += size_of(memory);
    return memory;
}

void state_free(void *memory)
{
    changes[STATE_GROUPS] -= size_of(memory);
    free(memory);
}

void state_recount(enum state_kind kind, size_t *counted, size_t bytes)
{
    changes[kind] += (int64_t)bytes - (int64_t)*counted;
    *counted = bytes;
}

int64_t state_take_change(enum state_kind kind)
{
    int64_t change = changes[kind];
    changes[kind] = 0;
    return change;
}
