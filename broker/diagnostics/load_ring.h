/* A ring with a node's counters over the last hour. Pure. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_LOAD_RING_H
#define OTTLA_BROKER_DIAGNOSTICS_LOAD_RING_H

#include <stdint.h>

#include "base/histogram.h"

enum { LOAD_INTERVAL_MS = 10000, LOAD_READINGS = 3600000 / LOAD_INTERVAL_MS + 1 };

/* The counters run since the node's start. */
struct load_reading {
    int64_t time_ms; /* since 1970 */
    int64_t records_in;
    int64_t bytes_in;
    int64_t bytes_out;
    int64_t produce_latency[HISTOGRAM_BOUNDS + 1];
    int64_t disk_free_bytes; /* of the directory with the least; -1: unknown */
    int64_t disk_size_bytes;
    int64_t syncs; /* of the journals */
    int64_t sync_us;
    int64_t sync_busy_us;   /* in which responses waited for the busiest journal */
    int64_t appended_bytes; /* to the logs of all replicas */
};

/* A zeroed ring is empty. */
struct load_ring {
    int first;
    int count;
    struct load_reading readings[LOAD_READINGS];
};

/* Appends a reading. If the clock was set back, it replaces those that are not older. */
void load_ring_add(struct load_ring *ring, const struct load_reading *reading);

/* The reading at this position, oldest first. */
const struct load_reading *load_ring_at(const struct load_ring *ring, int index);

/* The time until the disk is full at the rate between two readings; -1 if they show no such
 * trend. */
double load_ms_until_full(const struct load_reading *first, const struct load_reading *last);

#endif
