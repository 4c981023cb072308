/* A shard's counters for metrics and health checks. Only the shard's thread writes them. */
#ifndef OTTLA_BROKER_NET_SHARD_COUNTERS_H
#define OTTLA_BROKER_NET_SHARD_COUNTERS_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/histogram.h"
#include "broker/quota/quota.h"
#include "broker/security/acl.h"
#include "protocol/gaps.h"

enum { COUNTED_API_KEYS = 128 }; /* Kafka's API keys are below this, and the peers' are above */

/* Where a client's request spends its time. */
enum time_phase {
    TIME_QUEUE,       /* behind earlier requests and responses of its connection, or for its turn */
    TIME_HANDLING,    /* all that no other phase has */
    TIME_SYNC,        /* of Produce: until the leader has synced its slowest batch */
    TIME_REPLICATION, /* and from then until that is committed */
    TIME_THROTTLE,    /* for which a quota then holds the client */
    TIME_PHASES
};

/* Of all topics, also the deleted ones. */
struct client_traffic {
    uint64_t records_in;
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Plain counters: a scrape copies them on the shard. */
struct shard_counters {
    struct histogram requests[COUNTED_API_KEYS]; /* from the complete frame to the response */
    uint64_t phase_us[COUNTED_API_KEYS][TIME_PHASES];
    uint64_t extension_requests; /* of clients, to the APIs that only Ottla has */
    uint64_t messages;           /* taken from the mailbox */
    uint64_t appended_bytes;     /* to partition logs */
    uint64_t elections_won;      /* by partition groups */
    uint64_t unclean_elections;  /* in partitions */
    uint64_t isr_shrinks;        /* in partitions */
    uint64_t isr_expands;
    uint64_t throttled[QUOTA_TYPES];
    uint64_t throttle_ms[QUOTA_TYPES];
    uint64_t consumption_events;
    uint64_t consumption_written;
    uint64_t consumption_dropped;
    uint64_t missed_records[GAP_CAUSES];
    uint64_t denials[ACL_RESOURCE_END]; /* by the authorizer */
    struct histogram delay_lateness;    /* of delivered records, from their due time */
    struct client_traffic traffic;
};

enum loop_state { LOOP_STOPPED, LOOP_TURNED, LOOP_PROBED };
enum { SHARD_STUCK_MS = 10000 };

/* Any thread may read these. */
struct shard_health {
    atomic_int led_groups; /* partition groups of topics that this node leads */
    _Atomic enum loop_state loop;
    atomic_int stuck_ms; /* server/loop_watch.h */
};

#endif
