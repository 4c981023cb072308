/* The estimates are moving averages, so that a disk may change while the broker runs. */
#include "storage/journal/journal_timing.h"

#include "base/min_max.h"

enum {
    SLOW_SYNC_NS = 700 * 1000, /* below it, the switches between threads cost what overlap gains */
    MAX_WAIT_NS = 10 * 1000 * 1000,
    SMALL_WRITE_BYTES = 32 * 1024,
    SMOOTHING = 8,
    VERDICT_SAMPLES = 16,
    VERDICT_QUEUED = 12,
    SERIAL_SYNCS = 1000, /* until overlap is tried again */
    MAX_MISSES = 6,
    TRANSFER_WINDOW_BYTES = 32 * 1024 * 1024,
    ASSUMED_BYTES = 500 * 1000, /* in ASSUMED_NS, until large writes have been measured */
    ASSUMED_NS = 1000 * 1000,
};

static bool is_slow(const struct journal_timing *timing)
{
    return timing->sync_ns >= SLOW_SYNC_NS;
}

bool journal_timing_overlaps(const struct journal_timing *timing, uint64_t now_ns)
{
    return is_slow(timing) && now_ns >= timing->serial_until_ns;
}

/* Producers that do not wait for their responses never fill the window, so waits become rare. */
static void end_wait(struct journal_timing *timing, bool is_complete)
{
    if (timing->has_waited) {
        timing->misses = is_complete ? 0 : (unsigned)min_u64(timing->misses + 1, MAX_MISSES);
        timing->skipped_waits = (1U << timing->misses) / 4;
    }
    timing->has_waited = false;
    timing->wait_until_ns = 0;
}

/* The next write starts:
 * - if a sync takes less than SLOW_SYNC_NS: when the previous write ends;
 * - on a slower, parallel disk: a sixth of a write's time after the previous one started;
 * - on a slower disk where overlapping writes only queue, or without direct I/O: when as many
 *   records wait as were in flight before, or after 3/4 of a sync, at most MAX_WAIT_NS. */
uint64_t journal_timing_due_ns(struct journal_timing *timing, uint64_t now_ns, unsigned in_flight,
                               size_t waiting_records)
{
    bool is_complete = waiting_records >= timing->expected_records;
    uint64_t due_ns = is_complete ? 0 : timing->wait_until_ns;
    if (in_flight > 0) {
        bool has_slot = in_flight < JOURNAL_MAX_WRITES && journal_timing_overlaps(timing, now_ns);
        due_ns = has_slot ? timing->started_ns + timing->alone_ns / JOURNAL_MAX_WRITES : UINT64_MAX;
    }
    if (due_ns <= now_ns) {
        timing->started_ns = now_ns;
        end_wait(timing, is_complete);
    } else if (in_flight == 0) {
        timing->has_waited = true;
    }
    return due_ns;
}

/* One stall must not move a mean far. */
static uint64_t smooth(uint64_t mean, uint64_t value)
{
    return mean == 0 ? value : mean - mean / SMOOTHING + min_u64(value, 3 * mean) / SMOOTHING;
}

static void add_alone(struct journal_timing *timing, uint64_t took_ns, size_t bytes)
{
    timing->alone_ns = smooth(timing->alone_ns, took_ns);
    if (bytes <= SMALL_WRITE_BYTES) {
        timing->sync_ns = smooth(timing->sync_ns, took_ns);
        return;
    }
    /* The write may also have waited for the sync of another file, so the transfer's time is known
     * only within one sync. The assumed rate decides within that range. */
    uint64_t min_ns = took_ns - min_u64(took_ns, 2 * timing->sync_ns);
    uint64_t assumed_ns = min_u64(took_ns - timing->sync_ns, bytes * ASSUMED_NS / ASSUMED_BYTES);
    timing->transfer_bytes += bytes;
    timing->transfer_ns += assumed_ns > min_ns ? assumed_ns : min_ns;
    if (timing->transfer_bytes > TRANSFER_WINDOW_BYTES) {
        timing->transfer_bytes /= 2;
        timing->transfer_ns /= 2;
    }
}

static void add_overlapped(struct journal_timing *timing, uint64_t took_ns, uint64_t now_ns)
{
    timing->queued += took_ns > timing->alone_ns + timing->alone_ns / 4 ? 1 : 0;
    if (++timing->overlapped < VERDICT_SAMPLES) {
        return;
    }
    if (timing->queued >= VERDICT_QUEUED) {
        timing->serial_until_ns = now_ns + SERIAL_SYNCS * timing->sync_ns;
    }
    timing->overlapped = timing->queued = 0;
}

void journal_timing_add(struct journal_timing *timing, const struct journal_sample *sample)
{
    uint64_t took_ns = sample->ended_ns - sample->started_ns;
    timing->sync_ns = min_u64(timing->sync_ns, took_ns);
    if (sample->is_overlapped) {
        add_overlapped(timing, took_ns, sample->ended_ns);
    } else {
        add_alone(timing, took_ns, sample->bytes);
    }
    timing->expected_records = sample->records + sample->waiting_records;
    if (timing->skipped_waits > 0) {
        timing->skipped_waits--;
    } else if (is_slow(timing) && !journal_timing_overlaps(timing, sample->ended_ns)) {
        timing->wait_until_ns = sample->ended_ns + min_u64(timing->sync_ns / 4 * 3, MAX_WAIT_NS);
    }
}

uint64_t journal_timing_sync_bytes(const struct journal_timing *timing)
{
    return is_slow(timing) ? timing->sync_ns * (timing->transfer_bytes + ASSUMED_BYTES) /
                                 (timing->transfer_ns + ASSUMED_NS)
                           : 0;
}
