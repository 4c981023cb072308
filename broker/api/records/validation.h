/* Scheduling of batch validation on an event loop.
 *
 * A request whose batches need no codec is validated at once. The others share a credit of work for
 * each turn of the loop, and queue when it is spent. A request that needs unusually much work moves
 * to a second queue, so that it delays only its like. Produce requests of one connection finish in
 * the order in which they came. A shard decompresses at most two batches at a time. A request that
 * waits for the Schema Registry holds up only its own connection.
 */
#ifndef OTTLA_BROKER_API_RECORDS_VALIDATION_H
#define OTTLA_BROKER_API_RECORDS_VALIDATION_H

#include "base/list.h"
#include "broker/api/records/batch_rules.h"
#include "broker/request/request.h"

/* The validation of one Produce request. The caller sets the first four fields. */
struct validation {
    struct request *request;
    struct batch_check *checks; /* one without settings is skipped */
    int32_t count;
    void (*done)(struct validation *validation);

    struct list_link link;        /* in a queue */
    struct validation *successor; /* the connection's next Produce request, if it waits for this */
    int32_t next;                 /* the first check that is not complete */
    int64_t spent;                /* credit */
    int32_t approved;             /* the checks whose schema ids are decided */
    struct schema_lookup *lookup; /* pending for the next one; else null */
};

/* Creates and releases shard->validator. */
void validator_open(struct shard *shard);
void validator_close(struct shard *shard);

/* Runs the checks on the request's origin shard. `done` may run before this returns. A closed
 * connection does not cancel them: a producer with acks=0 may close right after sending. */
void validation_start(struct validation *validation);

/* At shutdown: finishes every pending validation, with NOT_LEADER_OR_FOLLOWER for the batches that
 * were not checked. */
void validator_cancel_all(struct shard *shard);

#endif
