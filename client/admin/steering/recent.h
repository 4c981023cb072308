/* The slow requests and the changes that the brokers remember. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_RECENT_H
#define OTTLA_CLIENT_ADMIN_STEERING_RECENT_H

#include "client/admin/partitions.h"
#include "client/util/json.h"

enum { RECENT_DEFAULT_LIMIT = 100 };

/* A null text matches all. */
struct recent_filter {
    const char *topic;  /* of a slow request */
    const char *search; /* a part of its client id, user or address; or of a change's line */
    int32_t limit;      /* from 1 to CHANGES_MAX_LISTED */
};

struct recent_list {
    json_t *items;            /* an array, which the caller owns after a success */
    struct ints silent_nodes; /* that did not respond, or lack some changes */
};

/* The slowest first. */
MUST_USE bool admin_list_slow_requests(struct client *client, struct arena *arena,
                                       struct recent_filter filter, struct recent_list *list);

/* The newest first. */
MUST_USE bool admin_list_changes(struct client *client, struct arena *arena,
                                 struct recent_filter filter, struct recent_list *list);

#endif
