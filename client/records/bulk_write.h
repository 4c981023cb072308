/* Writes the records of an HTTP request to a topic, through an idempotent producer with acks=all.
 * A record is stored once, or its result says that it is not, or may not be. */
#ifndef OTTLA_CLIENT_RECORDS_BULK_WRITE_H
#define OTTLA_CLIENT_RECORDS_BULK_WRITE_H

#include "client/metadata.h"
#include "client/records/producer.h"

/* A write needs about BULK_COPIES times the bytes of its records, in batches and requests. */
enum { BULK_COPIES = 3, BULK_TIMEOUT_MS = 18000 };

/* The caller sets the first part, and may use it for several writes. */
struct bulk_writer {
    struct client *client;
    struct producer_identity *identity; /* is renewed by each write */
    enum compression compression;
    int32_t timeout_ms;   /* of each write */
    int32_t sticky_bytes; /* records without a key change their partition after that; 0: never */

    bool has_keyless_partition;
    int32_t keyless_partition;
    int64_t keyless_bytes; /* that it has got */
    int64_t stored_count;  /* of all writes */
    int64_t bad_count;     /* records that the broker rejects for what they are */
    int failure;           /* the first error of any other record; 0: none */
};

struct bulk_record {
    struct producer_record record; /* gets the partition and the timestamp that it is stored with */
    int64_t offset;                /* the result: -1 after a failure, and for delayed records */
    struct failure failure;        /* likewise; the message is in the arena */
};

struct bulk_records {
    struct bulk_record *items;
    int32_t count;
};

/* Sets the result of each record. Those without a key or a partition go to one partition, until
 * `sticky_bytes` is reached. False, with nothing written, if the topic or a record's partition is
 * not found. It may drop the topic from the client's cache. */
MUST_USE bool bulk_write(struct bulk_writer *writer, struct arena *arena, const char *topic,
                         struct bulk_records records);

#endif
