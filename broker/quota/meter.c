/* The throttle time is how long the client must pause for its average to be at the quota again. */
#include "broker/quota/meter.h"

#include <assert.h>

static int32_t round_ms(double ms)
{
    if (ms >= INT32_MAX) {
        return INT32_MAX;
    }
    return ms > 0 ? (int32_t)(ms + 0.5) : 0; /* NOLINT(bugprone-incorrect-roundings): positive */
}

struct quota_window quota_window_fit(struct quota_window window)
{
    assert(window.samples > 0 && window.sample_ms > 0);
    if (window.samples <= RATE_METER_MAX_SAMPLES) {
        return window;
    }
    uint64_t sample_ms = window.sample_ms < UINT32_MAX ? window.sample_ms : UINT32_MAX;
    return (struct quota_window){RATE_METER_MAX_SAMPLES,
                                 (window.samples - 1) * sample_ms / (RATE_METER_MAX_SAMPLES - 1)};
}

double rate_meter_burst(struct quota_window window, double rate)
{
    assert(window.samples > 0 && rate > 0);
    return rate * (double)((window.samples - 1) * window.sample_ms) / 1000;
}

/* Clears the samples that have left the window, and returns the sum of the others. */
static double advance(struct rate_meter *meter, struct quota_window window, uint64_t now_ms)
{
    uint64_t current = (now_ms - meter->origin_ms) / window.sample_ms;
    assert(now_ms >= meter->origin_ms && current >= meter->newest);
    for (uint64_t i = 1; i <= current - meter->newest && i <= window.samples; i++) {
        meter->samples[(meter->newest + i) % window.samples] = 0;
    }
    meter->newest = current;
    double sum = 0;
    for (uint32_t i = 0; i < window.samples; i++) {
        sum += meter->samples[i];
    }
    return sum;
}

struct quota_verdict rate_meter_charge(struct rate_meter *meter, struct quota_window window,
                                       double rate, double amount, enum quota_mode mode,
                                       uint64_t now_ms)
{
    assert(window.samples <= RATE_METER_MAX_SAMPLES && amount >= 0);
    double before = advance(meter, window, now_ms);
    uint64_t in_sample_ms = (now_ms - meter->origin_ms) % window.sample_ms;
    double window_ms = (double)((window.samples - 1) * window.sample_ms + in_sample_ms);
    struct quota_verdict verdict = {.throttle_ms =
                                        round_ms((before + amount) / rate * 1000 - window_ms)};
    bool is_oversized = amount > rate_meter_burst(window, rate);
    verdict.is_admitted = mode == QUOTA_PERMISSIVE || verdict.throttle_ms == 0 ||
                          (is_oversized && before / rate * 1000 <= window_ms);
    if (verdict.is_admitted) {
        meter->samples[meter->newest % window.samples] += amount;
    }
    return verdict;
}

struct quota_verdict token_bucket_charge(struct token_bucket *bucket, struct quota_window window,
                                         double rate, double amount, enum quota_mode mode,
                                         uint64_t now_ms)
{
    assert(now_ms >= bucket->refilled_ms && rate > 0 && amount >= 0);
    double burst_ms = (double)window.samples * (double)window.sample_ms;
    double refill = rate * (double)(now_ms - bucket->refilled_ms) / 1000;
    bucket->spent = bucket->spent > refill ? bucket->spent - refill : 0;
    bucket->refilled_ms = now_ms;
    int32_t debt_ms = round_ms(bucket->spent / rate * 1000 - burst_ms);
    if (mode == QUOTA_STRICT && debt_ms > 0) {
        return (struct quota_verdict){.throttle_ms = debt_ms};
    }
    bucket->spent += amount;
    debt_ms = round_ms(bucket->spent / rate * 1000 - burst_ms);
    return (struct quota_verdict){.is_admitted = true,
                                  .throttle_ms = mode == QUOTA_STRICT ? 0 : debt_ms};
}
