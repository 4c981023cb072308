/* Sends the markers of decided transactions to the leaders of their partitions (WriteTxnMarkers),
 * and repeats that until every partition has committed its marker or no longer exists. */
#ifndef OTTLA_BROKER_API_TRANSACTIONS_MARKER_WRITER_H
#define OTTLA_BROKER_API_TRANSACTIONS_MARKER_WRITER_H

#include "base/list.h"
#include "broker/coordinator/runtime.h"
#include "broker/coordinator/transaction/coordinator.h"

/* One for each coordinator. */
struct marker_writer {
    struct hosted *hosted;
    struct list jobs;
    /* All markers of this transactional id are written. Never runs inside marker_writer_write. */
    void (*done)(struct marker_writer *writer, struct view id);
};

/* Starts without work. */
void marker_writer_open(struct marker_writer *writer, struct hosted *hosted,
                        void (*done)(struct marker_writer *writer, struct view id));

/* Starts to write the markers, which are copied. */
void marker_writer_write(struct marker_writer *writer, const struct transaction_markers *markers);

/* Gives up all work; the next coordinator does it again. Requests in flight end by themselves. */
void marker_writer_close(struct marker_writer *writer);

#endif
