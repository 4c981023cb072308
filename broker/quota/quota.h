/* The kinds of client quotas, and the terms that their users share. */
#ifndef OTTLA_BROKER_QUOTA_QUOTA_H
#define OTTLA_BROKER_QUOTA_QUOTA_H

#include <stdbool.h>
#include <stdint.h>

enum quota_type {
    QUOTA_PRODUCE,    /* bytes */
    QUOTA_FETCH,      /* bytes */
    QUOTA_REQUEST,    /* percent of one thread, times seconds */
    QUOTA_MUTATION,   /* partitions created or deleted (KIP-599) */
    QUOTA_CONNECTION, /* connections of one address (KIP-612) */
    QUOTA_TYPES,
    QUOTA_CLIENT_TYPES = QUOTA_CONNECTION /* those of users and client ids */
};

enum quota_mode {
    QUOTA_PERMISSIVE, /* the amount is always admitted */
    QUOTA_STRICT,     /* over the quota it is rejected, and does not count */
};

/* quota.window.num and quota.window.size.seconds, or the controller's keys. Both are positive. */
struct quota_window {
    uint32_t samples;
    uint64_t sample_ms;
};

struct quota_verdict {
    bool is_admitted;
    bool should_log;     /* the client's first throttling in a minute */
    int32_t throttle_ms; /* 0: within the quota */
};

#endif
