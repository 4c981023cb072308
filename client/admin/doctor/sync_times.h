/* How long the brokers' journals take for a synced write, from their recent history. Pure. */
#ifndef OTTLA_CLIENT_ADMIN_DOCTOR_SYNC_TIMES_H
#define OTTLA_CLIENT_ADMIN_DOCTOR_SYNC_TIMES_H

#include "client/admin/doctor/facts.h"
#include "client/util/json.h"

/* Of the last ten minutes. */
struct sync_time {
    double count;
    double mean_ms;      /* without a sync in that time: since the broker's start; -1: unknown */
    double busy_percent; /* of the busiest interval: responses waited for a sync */
};

/* Of one broker. */
struct sync_time sync_time_of(const struct describe_load_response *load);

/* An array with each broker whose time is known. */
json_t *sync_times_json(const struct cluster_facts *facts);

#endif
