/* Counts a request for the metrics and for the list of clients, on its home shard. */
#ifndef OTTLA_BROKER_REQUEST_ACCOUNTING_H
#define OTTLA_BROKER_REQUEST_ACCOUNTING_H

#include "broker/request/request.h"

/* The request of a connection has ended. */
void accounting_end_request(const struct request *request);

/* Fills request->error_codes from a response that another node has encoded. */
void accounting_find_errors(struct request *request, struct view body);

/* A Fetch or ShareFetch returns so many bytes of a topic, whose traffic counters these are. */
void accounting_read(struct request *request, struct uuid topic_id, uint64_t *counters,
                     uint64_t bytes);

/* A FindCoordinator response names this broker. On the request's home shard. */
void accounting_own_coordinator(const struct request *request);

/* The request goes to this group's coordinator. */
void accounting_group(const struct request *request, struct view group);

#endif
