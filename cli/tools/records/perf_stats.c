/* Percentiles come from a histogram with a bucket for each millisecond, and cover all records. */
#include "cli/tools/records/perf_stats.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

static const double mib = 1024 * 1024;

void perf_totals_add(struct perf_totals *totals, double latency_ms)
{
    assert(latency_ms >= 0);
    totals->records++;
    totals->latency_sum_ms += latency_ms;
    if (latency_ms > totals->latency_max_ms) {
        totals->latency_max_ms = latency_ms;
    }
}

void perf_stats_add(struct perf_stats *stats, double latency_ms)
{
    perf_totals_add(&stats->totals, latency_ms);
    stats
        ->by_latency_ms[latency_ms < PERF_LATENCY_MAX_MS ? (int)latency_ms : PERF_LATENCY_MAX_MS]++;
}

static double rate_of(const struct perf_totals *totals, uint64_t now_ns)
{
    return now_ns > totals->start_ns
               ? (double)totals->records * 1e9 / (double)(now_ns - totals->start_ns)
               : 0;
}

static double mean_of(const struct perf_totals *totals)
{
    return totals->records > 0 ? totals->latency_sum_ms / (double)totals->records : 0;
}

void perf_print_window(const struct perf_totals *window, double record_bytes, uint64_t now_ns)
{
    double rate = rate_of(window, now_ns);
    printf("%" PRId64 " records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, "
           "%.1f ms max latency.\n",
           window->records, rate, rate * record_bytes / mib, mean_of(window),
           window->latency_max_ms);
    fflush(stdout);
}

static int percentile(const struct perf_stats *stats, double fraction)
{
    assert(fraction > 0 && fraction < 1);
    int64_t rank = (int64_t)(fraction * (double)stats->totals.records);
    int64_t seen = 0;
    for (int ms = 0; ms <= PERF_LATENCY_MAX_MS; ms++) {
        seen += stats->by_latency_ms[ms];
        if (seen > rank) {
            return ms;
        }
    }
    assert(stats->totals.records == 0);
    return 0;
}

void perf_print_summary(const struct perf_stats *stats, const char *label, double record_bytes,
                        uint64_t now_ns)
{
    const struct perf_totals *totals = &stats->totals;
    double rate = rate_of(totals, now_ns);
    printf("%" PRId64 "%s records sent, %f records/sec (%.2f MB/sec), %.2f ms avg latency, "
           "%.2f ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
           totals->records, label, rate, rate * record_bytes / mib, mean_of(totals),
           totals->latency_max_ms, percentile(stats, 0.5), percentile(stats, 0.95),
           percentile(stats, 0.99), percentile(stats, 0.999));
}
