/* A group's lag in time: the age of the first unconsumed record of each partition. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_AGES_H
#define OTTLA_CLIENT_ADMIN_STEERING_AGES_H

#include "client/admin/any_group.h"
#include "client/util/json.h"

struct group_ages {
    int64_t *seconds;    /* for each of the status's `lags` or `shared`; -1: unknown */
    int64_t *holders;    /* likewise: the producer whose open transaction holds it; -1: none */
    int64_t max_seconds; /* of the known ones; -1 if that would be 0 and some are unknown */
    struct {
        struct queue_wait *items;
        int32_t count;
    } waits; /* of an ordered or filtered share group */
};

/* The brokers that did not respond or lack the request, so that a listing asks each only once.
 * Start it zeroed. */
struct silent_brokers {
    int32_t ids[16];
    int32_t count; /* when it is full, no broker is asked */
};

/* The ages of each group, from the leaders of the partitions that have a lag. Only a single group
 * gets its waits. */
struct group_ages *admin_group_ages(struct client *client, struct arena *arena,
                                    const struct group_status *statuses, int32_t count,
                                    struct silent_brokers *silent);

/* Adds "waits_for" to a group's description, if it has waits: the 100 with the most behind them. */
void admin_add_waits(struct arena *arena, struct group_ages ages, json_t *description);

#endif
