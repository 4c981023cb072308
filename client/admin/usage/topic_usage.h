/* The sizes and rates of many topics, with one request to each broker. A failure only leaves
 * figures unknown. */
#ifndef OTTLA_CLIENT_ADMIN_USAGE_TOPIC_USAGE_H
#define OTTLA_CLIENT_ADMIN_USAGE_TOPIC_USAGE_H

#include "client/admin/partitions.h"

/* In bytes per second, over the last 30 to 60 seconds; -1: unknown. */
struct topic_rate {
    int64_t bytes_in;
    int64_t bytes_out;
};

/* For each of the sorted topics, the local bytes of its partitions' leaders, or -1. */
int64_t *admin_topic_sizes(struct client *client, struct arena *arena, struct topic_infos topics);

/* For each of them, its traffic. It is unknown if one of its leaders does not report any. */
struct topic_rate *admin_topic_rates(struct client *client, struct arena *arena,
                                     struct topic_infos topics);

#endif
