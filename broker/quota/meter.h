/* One client's usage under one quota, measured as Kafka does: as a rate over a window of samples,
 * or for controller mutations in a token bucket. Pure. A rate is positive, in units a second, and
 * may change between calls; the time must not go back. */
#ifndef OTTLA_BROKER_QUOTA_METER_H
#define OTTLA_BROKER_QUOTA_METER_H

#include "broker/quota/quota.h"

enum { RATE_METER_MAX_SAMPLES = 32 };

struct rate_meter {
    uint64_t origin_ms; /* the start of sample 0 */
    uint64_t newest;    /* the number of the latest sample */
    double samples[RATE_METER_MAX_SAMPLES];
};

struct token_bucket {
    uint64_t refilled_ms;
    double spent; /* of the burst; more than it is a debt */
};

/* A window of about the same length that a rate meter can hold. */
struct quota_window quota_window_fit(struct quota_window window);

/* The amount that an idle client may use at once without being throttled. */
double rate_meter_burst(struct quota_window window, double rate);

/* Counts the amount. Start the meter zeroed, with origin_ms set. In strict mode an amount above the
 * burst, which could never fit, is admitted if the client is within its quota. */
struct quota_verdict rate_meter_charge(struct rate_meter *meter, struct quota_window window,
                                       double rate, double amount, enum quota_mode mode,
                                       uint64_t now_ms);

/* Takes tokens. Start the bucket zeroed, which is full. In strict mode any amount is admitted, and
 * not throttled, unless the bucket is in debt. */
struct quota_verdict token_bucket_charge(struct token_bucket *bucket, struct quota_window window,
                                         double rate, double amount, enum quota_mode mode,
                                         uint64_t now_ms);

#endif
