/* A sample is at least 1, so that 0 can mark an empty place. */
#include "broker/replica/leadership/write_latency.h"

#include <stdlib.h>
#include <string.h>

#include "base/sorted.h"

enum { IDLE_MS = 60 * 1000 };

void write_latency_sample(struct write_latency *latency, uint64_t writes, uint64_t write_ns,
                          uint64_t now_ms)
{
    int32_t *samples = latency->samples_us;
    if (writes > latency->writes) {
        uint64_t mean_us = (write_ns - latency->write_ns) / (writes - latency->writes) / 1000;
        memmove(samples + 1, samples, (WRITE_LATENCY_SAMPLES - 1) * sizeof *samples);
        samples[0] = mean_us == 0 ? 1 : mean_us < INT32_MAX ? (int32_t)mean_us : INT32_MAX;
        latency->sampled_ms = now_ms;
    } else if (now_ms >= latency->sampled_ms + IDLE_MS) {
        memset(samples, 0, sizeof latency->samples_us);
    }
    latency->writes = writes;
    latency->write_ns = write_ns;
}

int32_t write_latency_sustained_us(const struct write_latency *latency)
{
    int32_t min_us = INT32_MAX;
    for (int i = 0; i < WRITE_LATENCY_SAMPLES; i++) {
        min_us = latency->samples_us[i] < min_us ? latency->samples_us[i] : min_us;
    }
    return min_us;
}

int32_t write_latency_median_us(const struct write_latency *latency)
{
    struct write_latency sorted = *latency;
    size_t count = 0;
    while (count < WRITE_LATENCY_SAMPLES && sorted.samples_us[count] > 0) {
        count++;
    }
    qsort(sorted.samples_us, count, sizeof *sorted.samples_us, compare_i32);
    return sorted.samples_us[count / 2];
}
