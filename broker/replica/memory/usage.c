/* The counting of a memory share. Parts publish their bytes in large steps, so that requests seldom
 * write to the counter that all shards read. */
#include "broker/replica/memory/usage.h"

#include <assert.h>
#include <stdlib.h>

enum { MINIMUMS_PART = 4, STEPS_PER_MINIMUM = 4 };

struct memory_usage memory_usage_of(struct memory_share *share, int part_count)
{
    assert(share->max_bytes > 0 && part_count > 0);
    return (struct memory_usage){share, share->max_bytes / MINIMUMS_PART / part_count};
}

void memory_usage_add(struct memory_usage *part, int64_t bytes)
{
    part->bytes += bytes;
    assert(part->bytes >= 0);
    int64_t change = part->bytes - part->published_bytes;
    if (llabs(change) > part->min_bytes / STEPS_PER_MINIMUM) {
        atomic_fetch_add_explicit(&part->share->bytes, change, memory_order_relaxed);
        part->published_bytes = part->bytes;
    }
}

bool memory_usage_exceeds(const struct memory_usage *part, double fraction)
{
    int64_t total = atomic_load_explicit(&part->share->bytes, memory_order_relaxed) + part->bytes -
                    part->published_bytes;
    return (double)part->bytes > fraction * (double)part->min_bytes &&
           (double)total > fraction * (double)part->share->max_bytes;
}
