/* Requests that take no list, without a round trip for each. Every request gets one attempt, so the
 * caller repeats the failed ones with client_call. */
#ifndef OTTLA_CLIENT_ADMIN_MANY_CALLS_H
#define OTTLA_CLIENT_ADMIN_MANY_CALLS_H

#include "client/metadata.h"

struct piped_call {
    int32_t node; /* -1: it is not sent */
    struct channel_request request;
    void *response; /* the generated response struct */
    bool has_response;
};

struct piped_calls {
    struct piped_call *items;
    int32_t count;
};

/* Pipelines the requests, to all nodes at once. A node's first failure ends its requests. */
void admin_call_many(struct client *client, struct arena *arena, struct piped_calls calls);

#endif
