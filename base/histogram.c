/* A histogram of durations. */
#include "base/histogram.h"

#include <assert.h>

const uint32_t histogram_bounds_us[HISTOGRAM_BOUNDS] = {
    25,    50,     100,    250,    500,     1000,    2500,    5000,     10000,   25000,
    50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000, 30000000};

void histogram_add(struct histogram *histogram, uint64_t duration_us)
{
    int bucket = 0;
    while (bucket < HISTOGRAM_BOUNDS && duration_us > histogram_bounds_us[bucket]) {
        bucket++;
    }
    histogram->counts[bucket]++;
    histogram->sum_us += duration_us;
}

void histogram_merge(struct histogram *histogram, const struct histogram *from)
{
    assert(histogram != from);
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        histogram->counts[i] += from->counts[i];
    }
    histogram->sum_us += from->sum_us;
}

uint64_t histogram_count(const struct histogram *histogram)
{
    uint64_t count = 0;
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        count += histogram->counts[i];
    }
    return count;
}

double histogram_quantile_us(const struct histogram *histogram, const struct histogram *before,
                             double quantile)
{
    assert(quantile > 0 && quantile <= 1);
    double rank = quantile * (double)(histogram_count(histogram) - histogram_count(before));
    double lower = 0;
    for (int i = 0; i < HISTOGRAM_BOUNDS && rank > 0; i++) {
        assert(histogram->counts[i] >= before->counts[i]);
        double count = (double)(histogram->counts[i] - before->counts[i]);
        double upper = histogram_bounds_us[i];
        if (rank <= count) {
            return lower + (upper - lower) * rank / count;
        }
        rank -= count;
        lower = upper;
    }
    return lower;
}
