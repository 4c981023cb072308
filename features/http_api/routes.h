/* The API's paths and their handlers. */
#ifndef OTTLA_FEATURES_HTTP_API_ROUTES_H
#define OTTLA_FEATURES_HTTP_API_ROUTES_H

#include "features/http_api/body.h"

struct route_method {
    api_handler *handle;
    enum body_right body;
};

struct route {
    const char *path; /* a `*` stands for one segment */
    const char *allow;
    struct route_method methods[3]; /* in the order of `allow` */
};

/* A null path ends each table. */
extern const struct route api_routes[];
extern const struct route redpanda_routes[];

/* The route of a path, or null. `name` gets the variable segment, which is not decoded. */
const struct route *route_find(const struct route *routes, const char *path, struct view *name);

/* Null if the route does not take the method. */
const struct route_method *route_method(const struct route *route, struct arena *arena,
                                        const char *method);

#endif
