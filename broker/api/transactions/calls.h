/* Takes the parts of a request to their transaction coordinators' shards, and collects them. */
#ifndef OTTLA_BROKER_API_TRANSACTIONS_CALLS_H
#define OTTLA_BROKER_API_TRANSACTIONS_CALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/api/transactions/host.h"
#include "broker/request/fan_out.h"
#include "broker/request/request.h"

/* Of transactions or partitions in one request. */
enum { TRANSACTION_CALLS_MOST = 100000 };

struct transaction_part {
    struct part part;
    struct transaction_call call; /* the handler fills call.request */
    struct arena arena;           /* for the result */
};

/* It is the request's state. */
struct transaction_calls {
    struct fan_out *fan;
    struct transaction_part *parts;
    int32_t count;
    void *context; /* the handler's own */
};

/* Closes the connection and returns true if `count` is above TRANSACTION_CALLS_MOST. */
bool transaction_calls_exceed(struct request *request, int64_t count);

/* Prepares `count` parts. `respond` runs on the request's shard when each has its result. */
struct transaction_calls *transaction_calls_begin(struct request *request, int32_t count,
                                                  void (*respond)(struct request *request));

/* Sends each part to the coordinator of its transactional id, or for TRANSACTION_LIST part N to
 * partition N. A part whose error is already set stays here. */
void transaction_calls_go(struct request *request);

/* The error as a client knows it: before `first_version` PRODUCER_FENCED had another code. */
int16_t transaction_error(const struct request *request, enum kafka_error error,
                          int16_t first_version);

#endif
