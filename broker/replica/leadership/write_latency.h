/* The recent write latency of one journal: the mean of each of the last 8 sampling periods that had
 * writes. Pure; a zeroed struct is empty. A minute without writes empties it. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_WRITE_LATENCY_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_WRITE_LATENCY_H

#include <stdint.h>

enum { WRITE_LATENCY_SAMPLES = 8 };

struct write_latency {
    uint64_t writes; /* the journal's counters at the last sample */
    uint64_t write_ns;
    uint64_t sampled_ms;
    int32_t samples_us[WRITE_LATENCY_SAMPLES]; /* the latest first; 0: none */
};

/* Ends a sampling period, with the journal's total number and duration of writes. */
void write_latency_sample(struct write_latency *latency, uint64_t writes, uint64_t write_ns,
                          uint64_t now_ms);

/* The latency that every sample reaches; 0 until there are 8. */
int32_t write_latency_sustained_us(const struct write_latency *latency);

/* The upper median of the samples; 0 without any. */
int32_t write_latency_median_us(const struct write_latency *latency);

#endif
