/* The readings' times ascend strictly. */
#include "broker/diagnostics/load_ring.h"

#include <assert.h>

const struct load_reading *load_ring_at(const struct load_ring *ring, int index)
{
    assert(index >= 0 && index < ring->count);
    return &ring->readings[(ring->first + index) % LOAD_READINGS];
}

void load_ring_add(struct load_ring *ring, const struct load_reading *reading)
{
    assert(ring->count >= 0 && ring->count <= LOAD_READINGS);
    while (ring->count > 0 && load_ring_at(ring, ring->count - 1)->time_ms >= reading->time_ms) {
        ring->count--;
    }
    if (ring->count == LOAD_READINGS) {
        ring->first = (ring->first + 1) % LOAD_READINGS;
        ring->count--;
    }
    ring->readings[(ring->first + ring->count++) % LOAD_READINGS] = *reading;
}

/* In the first half of a disk, retention has usually not begun to delete. */
double load_ms_until_full(const struct load_reading *first, const struct load_reading *last)
{
    enum { MIN_SPAN_MS = 10 * 60000 };
    int64_t span_ms = last->time_ms - first->time_ms;
    int64_t growth = first->disk_free_bytes - last->disk_free_bytes;
    if (span_ms < MIN_SPAN_MS || growth <= 0 || last->disk_free_bytes < 0 ||
        first->disk_size_bytes != last->disk_size_bytes ||
        last->disk_free_bytes >= last->disk_size_bytes / 2) {
        return -1;
    }
    return (double)last->disk_free_bytes * (double)span_ms / (double)growth;
}
