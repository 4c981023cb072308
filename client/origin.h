/* Tells whether two connections lead to one cluster. The cluster id cannot show that: a cluster
 * that is prepared for a switch has the id of its source, and advertises the same addresses. */
#ifndef OTTLA_CLIENT_ORIGIN_H
#define OTTLA_CLIENT_ORIGIN_H

#include "messages/api_versions.h"

/* Zeroed: no node has been met. */
struct cluster_origin {
    bool is_met;
    bool is_ottla;
    int16_t max_level; /* the highest format level that the node reads */
    uint32_t mark;     /* a hash; 0: not known */
};

/* Of the node that has sent this response. */
struct cluster_origin cluster_origin_of(const struct api_versions_response *versions);

/* Whether the nodes are of different clusters for certain. Two Kafka nodes never are. */
bool cluster_origins_differ(struct cluster_origin one, struct cluster_origin other);

#endif
