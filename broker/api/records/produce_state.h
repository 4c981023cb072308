/* The state of a Produce request, shared by the files that handle it. */
#ifndef OTTLA_BROKER_API_RECORDS_PRODUCE_STATE_H
#define OTTLA_BROKER_API_RECORDS_PRODUCE_STATE_H

#include "broker/api/node_endpoint.h"
#include "broker/api/records/produce_forward.h"
#include "broker/api/records/validation.h"
#include "broker/replica/append.h"
#include "broker/request/fan_out.h"

struct produce_part {
    struct part part;
    struct append append;
    struct topic_image *topic;
    struct batch_check *check;                 /* in the state's validation */
    struct produce_forward *forward;           /* to who leads now; null: no need */
    struct produce_verification *verification; /* of a transactional batch; else null */
    int64_t log_start_offset;
    uint64_t ended_ns; /* of its append */
    bool is_empty;     /* a message set without messages, which Kafka acknowledges */
};

struct produce_state {
    struct fan_out *fan;
    struct produce_part *parts;   /* in the order of the request */
    struct validation validation; /* has a check for each part */
    int32_t part_count;
    int32_t timeout_ms;
    int32_t forwards_open;
    bool forwarded;
    struct client_origin origin;
    struct told_nodes leaders; /* of partitions that are not led here (KIP-951) */
};

/* Adds a finished request to the metrics, its trace, and its client's history. */
void produce_account(struct request *request);

#endif
