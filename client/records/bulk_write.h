/* Writes the records of one HTTP request to a topic: one batch for each partition, with acks=all.
 * A batch is sent again only when the broker has certainly not taken it, so none is written twice.
 */
#ifndef OTTLA_CLIENT_RECORDS_BULK_WRITE_H
#define OTTLA_CLIENT_RECORDS_BULK_WRITE_H

#include "client/metadata.h"
#include "client/records/producer.h"

struct bulk_record {
    struct producer_record record; /* gets the partition and the timestamp that it is stored with */
    int64_t offset;                /* the result: -1 after a failure, and for delayed records */
    struct failure failure;        /* likewise */
};

struct bulk_records {
    struct bulk_record *items;
    int32_t count;
};

/* Sets the result of each record. Those without a key or a partition go to one partition, so that
 * they keep their order. False, with nothing written, if a record's partition does not exist. */
MUST_USE bool bulk_write(struct client *client, struct arena *arena, const struct topic_info *topic,
                         enum compression compression, struct bulk_records records);

#endif
