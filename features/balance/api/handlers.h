/* The handlers of the APIs of the balancer. */
#ifndef OTTLA_FEATURES_BALANCE_API_HANDLERS_H
#define OTTLA_FEATURES_BALANCE_API_HANDLERS_H

struct request;

/* Each takes over a request of its API. */
void balance_handle(struct request *request);
void sample_replicas_handle(struct request *request);

#endif
