/* The functions of struct http_api_call that consult the node. Any thread may call them. */
#ifndef OTTLA_FEATURES_HTTP_API_NODE_CALLS_H
#define OTTLA_FEATURES_HTTP_API_NODE_CALLS_H

#include "features/http/api/call.h"

struct broker;

/* Sets `authorize`, `audit`, `describe_setting` and the node's facts. `broker` may be null. */
void node_calls_attach(struct http_api_call *call, const struct broker *broker);

#endif
