/* The part of a shard's sample that only the JMX exporter's port shows. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_DETAILS_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_DETAILS_H

#include "broker/coordinator/group/coordinator.h"
#include "broker/net/connection.h"
#include "broker/net/detail_counters.h"
#include "broker/diagnostics/topic_traffic.h"

enum { COUNTED_SOFTWARE = 64 }; /* clients choose these names; further ones are left out */

struct software_count {
    char name[sizeof((struct connection *)NULL)->software_name];
    char version[sizeof((struct connection *)NULL)->software_version];
    int listener;
    int connections;
};

/* Requests in flight. */
struct request_counts {
    uint64_t queued;
    uint64_t answered;
    uint64_t waiting_produces;
    uint64_t waiting_fetches;
};

struct detail_sample {
    struct detail_counters counters;
    uint64_t traffic[TRAFFIC_COUNTERS]; /* of all topics, also the deleted ones */
    struct coordinator_counts groups;
    struct request_counts requests;
    int connections[COUNTED_LISTENERS + 1];
    struct software_count software[COUNTED_SOFTWARE];
    int software_count;
};

/* Fills all but the groups of a zeroed sample, on the shard. */
void details_sample(const struct shard *shard, struct detail_sample *sample);

/* Adds one coordinator's counts, or one shard's. */
void details_add_groups(struct coordinator_counts *sum, const struct coordinator_counts *part);

#endif
