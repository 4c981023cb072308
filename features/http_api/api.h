/* The JSON API under /api/v1. It is a client of the cluster, on the library of the tools. */
#ifndef OTTLA_FEATURES_HTTP_API_API_H
#define OTTLA_FEATURES_HTTP_API_API_H

#include "features/http/api/call.h"

/* For broker_run. */
extern const struct http_api json_api;

#endif
