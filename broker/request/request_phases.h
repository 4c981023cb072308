/* Times the phases of clients' requests for metrics and the list of slow requests, on the
 * connection's shard. */
#ifndef OTTLA_BROKER_REQUEST_REQUEST_PHASES_H
#define OTTLA_BROKER_REQUEST_REQUEST_PHASES_H

#include "broker/net/detail_counters.h"
#include "broker/request/request.h"

/* request_start, which is REQUEST_HANDLED. */
void request_start_timed(struct request *request);

/* Counts the request's version and phases, if the node has detail counters. Its response
 * has just gone to the output buffer. */
void request_count_phases(const struct request *request);

/* Counts the time_phase of a client's request that has ended, and keeps it if it was slow. */
void request_trace_end(const struct request *request, uint64_t end_ns);

#endif
