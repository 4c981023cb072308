/* Reads records at given offsets with synchronous Fetch requests, beside a producer or a consumer
 * on the same client. Transactions are read uncommitted, unless `reads_committed` is set. */
#ifndef OTTLA_CLIENT_RECORDS_PARTITION_READER_H
#define OTTLA_CLIENT_RECORDS_PARTITION_READER_H

#include "client/client.h"
#include "client/records/fetched.h"

struct partition_reader {
    struct client *client;
    int32_t max_bytes;
    bool reads_committed;
    struct arena arena; /* for the topic name and the response */
    const char *topic;  /* null: there is no response */
    int32_t partition;
    int64_t position; /* the response has nothing more below this offset */
    struct fetched fetched;
};

/* `max_bytes` is the size of a fetch. partition_reader_free releases the reader. */
void partition_reader_init(struct partition_reader *reader, struct client *client,
                           int32_t max_bytes);
void partition_reader_free(struct partition_reader *reader);

/* The first record from `offset` on, valid until the next call. Ascending offsets of one partition
 * share a request. STATUS_NOT_FOUND if the log has none, or starts behind `offset`; after another
 * status the reason is in client_failure(). */
MUST_USE enum status partition_reader_read(struct partition_reader *reader, const char *topic,
                                           int32_t partition, int64_t offset,
                                           struct record *record);

/* A reader for each partition, for offsets that alternate between partitions. Set the first three
 * members. Above their budget, the readers that were used last are dropped, as the others are
 * due. */
struct partition_readers {
    struct client *client;
    int32_t max_bytes;       /* of a fetch */
    size_t max_record_bytes; /* for fetched_limit, and four times the budget; 0: the defaults */
    struct buffer readers;   /* struct partition_reader * */
};

/* Releases the readers. */
void partition_readers_free(struct partition_readers *readers);

/* As partition_reader_read. */
MUST_USE enum status partition_readers_read(struct partition_readers *readers, const char *topic,
                                            int32_t partition, int64_t offset,
                                            struct record *record);

#endif
