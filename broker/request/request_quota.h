/* Client quotas on a request's path (KIP-219): the response leaves at once with its throttle time,
 * and the connection is not read for that long. Requests of other nodes have no quota.
 *
 * request->quota is null for a client without any quota, and then nothing here does any work. */
#ifndef OTTLA_BROKER_REQUEST_REQUEST_QUOTA_H
#define OTTLA_BROKER_REQUEST_REQUEST_QUOTA_H

#include "broker/quota/ledger.h"
#include "broker/request/request.h"

/* Time that a shard spends on a request, for request_percentage. The request may end meanwhile. */
struct quota_span {
    struct shard *shard; /* null: not measured */
    struct quota_account account;
    uint64_t start_ns;
};

/* The controller_mutation_rate of one request, on the active controller. */
struct mutation_quota {
    const struct request *request;
    struct quota_account account;
    enum quota_mode mode;
    int32_t throttle_ms; /* for the response */
};

/* For the dispatcher, if the cluster has quotas and the sender is identified: finds the client's,
 * and charges a Produce request. False if it has closed the connection. */
MUST_USE bool request_quota_begin(struct request *request);

/* Starts a span on the shard; within another span it does nothing. For quota_span_begin. */
void quota_span_start(struct quota_span *span, const struct request *request, struct shard *here);

/* Charges the span's time. For quota_span_end. */
void quota_span_charge(const struct quota_span *span);

/* Begins to measure work on the request. */
static inline void quota_span_begin(struct quota_span *span, const struct request *request,
                                    struct shard *here)
{
    span->shard = NULL;
    if (request->quota != NULL) {
        quota_span_start(span, request, here);
    }
}

/* Ends it, in the same callback of the event loop. */
static inline void quota_span_end(const struct quota_span *span)
{
    if (span->shard != NULL) {
        quota_span_charge(span);
    }
}

/* `max_bytes`, or the burst of the client's fetch quota if that is less. Needs request->quota. */
size_t request_quota_fetch_limit(const struct request *request, size_t max_bytes);

/* Charges the bytes of a Fetch response. False: it must be sent empty. Needs request->quota. */
bool request_quota_admits_fetch(struct request *request, size_t bytes);

/* Charges the bytes of a ShareFetch response, which keeps its records because they are acquired.
 * Needs request->quota. */
void request_quota_charge_share_fetch(struct request *request, size_t bytes);

/* Charges automatically created partitions on this broker. Needs request->quota. */
void request_quota_charge_partitions(struct request *request, int32_t partitions);

/* Keeps the controller's throttle time if the version of the response cannot carry it. */
void request_quota_note_response(struct request *request, const void *response);

/* On the connection's shard, when the response is encoded: writes the throttle time into it and
 * mutes the connection. Needs request->quota. */
void request_quota_settle(struct request *request);

/* On shard 0, for a request that may be forwarded. `quotas` is the table of the controller's image.
 * False if the sender has no mutation quota. */
bool mutation_quota_begin(struct mutation_quota *quota, const struct request *request,
                          const struct record_table *quotas, enum quota_mode mode);

/* Whether the partitions may be created or deleted now; `context` is a struct mutation_quota. */
bool mutation_quota_admits(void *context, int32_t partitions);

#endif
