/* Times the phases of clients' requests for the detail counters, on the connection's shard. */
#ifndef OTTLA_BROKER_REQUEST_REQUEST_PHASES_H
#define OTTLA_BROKER_REQUEST_REQUEST_PHASES_H

#include "broker/net/detail_counters.h"
#include "broker/request/request.h"

/* request_start, which ends REQUEST_QUEUED and is REQUEST_HANDLED. */
void request_start_timed(struct request *request);

/* Counts the request's version and phases, if the node has detail counters. Its response
 * has just gone to the output buffer. */
void request_count_phases(const struct request *request);

#endif
