/* Applies the injected faults of `ottla dev` to clients' requests: errors, delays and lost
 * responses. Other nodes, the HTTP API and the node's own services are spared. */
#ifndef OTTLA_BROKER_API_FAULTS_INJECTION_H
#define OTTLA_BROKER_API_FAULTS_INJECTION_H

#include "broker/api/faults/table.h"
#include "broker/request/request.h"

struct service;

/* For the dispatcher of a node with a fault table. Calls `serve` now, after a delay, or never. */
void injection_serve(const struct service *service, struct request *request,
                     void (*serve)(const struct service *service, struct request *request));

/* injected_error for a request that a fault has hit. */
int16_t injection_error(const struct request *request, struct view topic, int32_t partition,
                        enum fault_time when);

/* The error that a partition gets in place of its work, or after it; else 0. */
static inline int16_t injected_error(const struct request *request, struct view topic,
                                     int32_t partition, enum fault_time when)
{
    return request->injection == NULL ? 0 : injection_error(request, topic, partition, when);
}

#endif
