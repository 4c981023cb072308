/* Throughput and latency of kafka-producer-perf-test, in Kafka's output format. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_PERF_STATS_H
#define OTTLA_CLI_TOOLS_RECORDS_PERF_STATS_H

#include <stdint.h>

/* Longer latencies count as this in the percentiles, but not in the mean and the maximum. */
enum { PERF_LATENCY_MAX_MS = 128 * 1024 - 1 };

struct perf_totals {
    uint64_t start_ns;
    int64_t records;
    double latency_sum_ms;
    double latency_max_ms;
};

/* Large; allocate it zeroed. */
struct perf_stats {
    struct perf_totals totals;
    int64_t by_latency_ms[PERF_LATENCY_MAX_MS + 1];
};

/* Counts an acknowledged record. */
void perf_totals_add(struct perf_totals *totals, double latency_ms);
void perf_stats_add(struct perf_stats *stats, double latency_ms);

/* Prints the line of a reporting interval. `record_bytes` is the mean size of a value. */
void perf_print_window(const struct perf_totals *window, double record_bytes, uint64_t now_ns);

/* Prints the summary; `label` follows the number of records. */
void perf_print_summary(const struct perf_stats *stats, const char *label, double record_bytes,
                        uint64_t now_ns);

#endif
