/* Whether this node serves clients: the verdict that readiness, `ottla cluster status`, the doctor
 * and the console share. Any thread; it waits for no shard. The results are string literals. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_HEALTH_H
#define OTTLA_BROKER_DIAGNOSTICS_HEALTH_H

struct broker;

/* Null if the node is ready; otherwise why clients should go elsewhere. */
const char *health_unready_reason(const struct broker *broker);

/* Null if the node is healthy. Otherwise that reason, or a fault that stops only some requests. The
 * node stays ready then, because the others, and often the remedy, need it. */
const char *health_problem(const struct broker *broker);

#endif
