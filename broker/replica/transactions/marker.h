/* Appends a transaction marker to a partition, through Raft like any batch. */
#ifndef OTTLA_BROKER_REPLICA_TRANSACTIONS_MARKER_H
#define OTTLA_BROKER_REPLICA_TRANSACTIONS_MARKER_H

#include "broker/replica/core/partition.h"
#include "broker/replica/transactions/gate.h"

/* The caller zeroes it and sets the first three fields. */
struct marker_append {
    struct transaction_marker marker;
    int32_t leader_epoch; /* that the coordinator has sent it to; -1: any */
    /* Runs once, at once or after the commit, with a Kafka error code. */
    void (*done)(struct marker_append *append, int16_t error);
    struct append append;
};

/* The marker's producer id and epoch are not negative. */
void partition_append_marker(struct partition *partition, struct marker_append *append);

#endif
