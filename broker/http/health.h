/* Readiness: whether this node serves clients. Any thread; it waits for no shard. */
#ifndef OTTLA_BROKER_HTTP_HEALTH_H
#define OTTLA_BROKER_HTTP_HEALTH_H

struct broker;

/* Null if the node is ready; otherwise why it is not, as a string literal. */
const char *health_unready_reason(const struct broker *broker);

#endif
