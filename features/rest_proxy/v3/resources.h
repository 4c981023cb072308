/* The form that all objects and lists of v3 share: a kind, a URL, a resource name and links. */
#ifndef OTTLA_FEATURES_REST_PROXY_V3_RESOURCES_H
#define OTTLA_FEATURES_REST_PROXY_V3_RESOURCES_H

#include "features/rest_proxy/exchange.h"

struct v3_place {
    struct rest_exchange *exchange;
    const struct cluster_info *cluster;
    const char *url;
    const char *name; /* "crn:///kafka=C/topic=T" */
};

/* The cluster. Fails if the path names another. */
struct v3_place v3_open(struct rest_exchange *exchange);

/* An item below it: the type "topic" gives the URL ".../topics/ID". */
struct v3_place v3_below(struct v3_place parent, const char *type, const char *id);
struct v3_place v3_numbered(struct v3_place parent, const char *type, int32_t id);

/* The only item of its type below the parent. */
struct v3_place v3_child(struct v3_place parent, const char *type);

/* Begins an object, with the id of the cluster. The caller closes it. */
void v3_begin(struct v3_place place, const char *kind);

/* Begins the list of a kind at that path below the parent. The caller closes it with "]}". */
void v3_begin_list(struct v3_place parent, const char *kind, const char *path);

/* A member that links to a path below the place. */
void v3_link(struct v3_place place, const char *member, const char *path);

/* The broker of the path. Fails if it is not a live one. */
const struct node_info *v3_broker(struct v3_place cluster);

#endif
