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
