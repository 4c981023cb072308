/* The slowest recent requests of one shard, with the phases of their time. Pure. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_SLOW_REQUESTS_H
#define OTTLA_BROKER_DIAGNOSTICS_SLOW_REQUESTS_H

#include <stdint.h>

#include "base/uuid.h"
#include "broker/net/shard_counters.h"

enum {
    SLOW_REQUEST_MIN_US = 10000,
    SLOW_PERIOD_MS = 5 * 60000,
    SLOW_OF_PERIOD = 32,
    SLOW_OF_SOURCE = 4, /* so that one client or topic does not push out the others */
};

struct slow_request {
    uint64_t source;  /* a hash of its application, API and topic */
    uint64_t rank_us; /* its time, without the wait that it has asked for; 0: an unused entry */
    uint64_t period;  /* its monotonic time in SLOW_PERIOD_MS */
    int64_t time_ms;  /* of its end */
    uint64_t phases_us[TIME_PHASES];
    struct uuid topic_id; /* zero: none */
    int32_t partition;
    int16_t api_key;
    int16_t error;
    char client_id[96]; /* cut, like the next */
    char user[64];
    char address[56];
};

/* The current period and the one before it. Start it zeroed. */
struct slow_requests {
    struct slow_request entries[2 * SLOW_OF_PERIOD];
};

/* The entry that a request with this source, rank and period replaces; null if it is not among the
 * slowest. */
struct slow_request *slow_requests_place(struct slow_requests *table,
                                         const struct slow_request *request);

#endif
