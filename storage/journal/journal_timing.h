/* Decides when the journal starts a write, from the measured cost of earlier ones. Pure.
 *
 * A request that arrives during a write would wait for that write and then for its own. On a disk
 * with slow syncs the next write therefore overlaps it. Where overlapping writes only queue, the
 * journal instead waits a moment for the producers that it has just acknowledged. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_TIMING_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_TIMING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { JOURNAL_MAX_WRITES = 6 }; /* in flight: more than a producer's five requests */

/* Start it zeroed. */
struct journal_timing {
    uint64_t sync_ns;  /* a small write; it falls fast and rises slowly, to ignore busy CPUs */
    uint64_t alone_ns; /* the mean of the writes that overlapped no earlier one */
    uint64_t transfer_bytes;
    uint64_t transfer_ns; /* the time for those bytes, beyond their syncs */

    uint64_t started_ns;
    uint64_t serial_until_ns;
    unsigned overlapped; /* samples since the last verdict */
    unsigned queued;     /* those of them that took much longer */

    uint64_t wait_until_ns;
    size_t expected_records;
    bool has_waited;
    unsigned misses; /* consecutive waits that timed out */
    unsigned skipped_waits;
};

struct journal_sample {
    uint64_t started_ns;
    uint64_t ended_ns;
    size_t bytes;
    size_t records;         /* that somebody waited for */
    size_t waiting_records; /* likewise, submitted during the write */
    bool is_overlapped;
};

/* Whether a write that starts now may be followed by others before it ends. */
bool journal_timing_overlaps(const struct journal_timing *timing, uint64_t now_ns);

/* The time at which the waiting records are due; UINT64_MAX: when a write in flight ends. If it is
 * not after `now_ns`, the caller starts the write. */
uint64_t journal_timing_due_ns(struct journal_timing *timing, uint64_t now_ns, unsigned in_flight,
                               size_t waiting_records);

/* A write has ended. */
void journal_timing_add(struct journal_timing *timing, const struct journal_sample *sample);

/* How many bytes the disk writes in the time of one sync; 0 if its syncs are fast. */
uint64_t journal_timing_sync_bytes(const struct journal_timing *timing);

#endif
