/* A histogram of durations with fixed buckets from 25 microseconds to 30 seconds. It has one
 * owner and no atomics. A zeroed struct is empty. */
#ifndef OTTLA_BASE_HISTOGRAM_H
#define OTTLA_BASE_HISTOGRAM_H

#include <stdint.h>

enum { HISTOGRAM_BOUNDS = 19 };

struct histogram {
    uint64_t counts[HISTOGRAM_BOUNDS + 1]; /* not cumulative; the last bucket has no upper bound */
    uint64_t sum_us;
};

/* The inclusive upper bound of each bucket. */
extern const uint32_t histogram_bounds_us[HISTOGRAM_BOUNDS];

/* Records one duration. */
void histogram_add(struct histogram *histogram, uint64_t duration_us);

/* Adds all durations of `from`. */
void histogram_merge(struct histogram *histogram, const struct histogram *from);

/* The number of durations. */
uint64_t histogram_count(const struct histogram *histogram);

/* Estimates a quantile in (0, 1] of the durations recorded since the copy `before` was made, by
 * linear interpolation within its bucket. 0 if there are none. */
double histogram_quantile_us(const struct histogram *histogram, const struct histogram *before,
                             double quantile);

#endif
