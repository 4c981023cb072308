/* A cluster's health in Redpanda's terms, for rpk and the admin port. */
#ifndef OTTLA_CLIENT_REDPANDA_OVERVIEW_H
#define OTTLA_CLIENT_REDPANDA_OVERVIEW_H

#include "client/admin/health.h"

struct redpanda_overview {
    struct strings reasons; /* none: it is healthy */
    int32_t controller_id;
    struct ints all;
    struct ints down;
    struct strings leaderless; /* kafka/TOPIC/PARTITION */
    struct strings lagging;
};

/* Makes one attempt. */
MUST_USE bool redpanda_overview_read(struct client *client, struct arena *arena,
                                     struct redpanda_overview *overview);

#endif
