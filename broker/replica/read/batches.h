/* Decides which batches of a read are hidden from applications, as a Kafka consumer does for a
 * Fetch response. Private to read/. Both functions use up the list of aborted transactions. */
#ifndef OTTLA_BROKER_REPLICA_READ_BATCHES_H
#define OTTLA_BROKER_REPLICA_READ_BATCHES_H

#include "broker/replica/read.h"

/* Calls request->each for the batches of the result, whose file range is in the page cache. */
MUST_USE enum status read_batches_list(const struct read_request *request,
                                       struct read_result *result);

/* Removes the hidden batches. If the copy had any batch, next_offset is set behind the last. */
void read_batches_drop_hidden(struct read_copy *copy, struct buffer *aborted);

#endif
