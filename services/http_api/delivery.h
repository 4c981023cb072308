/* Sends record batches to the leaders of a topic's partitions, with acks=all. */
#ifndef OTTLA_SERVICES_HTTP_API_DELIVERY_H
#define OTTLA_SERVICES_HTTP_API_DELIVERY_H

#include "services/http_api/exchange.h"

struct partition_batch {
    int32_t partition;
    struct view bytes;
    int64_t base_offset;    /* the result: -1 after a failure, and for delayed records */
    struct failure failure; /* likewise */
    bool is_settled;
};

struct partition_batches {
    struct partition_batch *items; /* sorted by partition */
    int32_t count;
};

/* Sets the result of each batch, which is for the topic of the path. A batch is sent again only
 * when the broker has certainly not taken it, so none is written twice. */
void delivery_send(struct exchange *exchange, struct partition_batches batches);

/* The batch of a partition; null if there is none. */
struct partition_batch *delivery_find(struct partition_batches batches, int32_t partition);

#endif
