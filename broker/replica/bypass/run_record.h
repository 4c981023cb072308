/* The journal's records of placed batches; docs/internals/formats.md has their layouts. */
#ifndef OTTLA_BROKER_REPLICA_BYPASS_RUN_RECORD_H
#define OTTLA_BROKER_REPLICA_BYPASS_RUN_RECORD_H

#include "storage/bypass/log_place.h"
#include "storage/journal/journal.h"

/* The tags of JOURNAL_ENTRY. */
enum run_tag {
    RUN_TAG_WHOLE = 0,      /* the payload is the entry's own */
    RUN_TAG_HEADERLESS = 1, /* format levels 4 and 5: one durable batch, whose header is here */
    /* References for consecutive entries that end at the record's index. The batches are written at
     * the same time, so they may be torn. Without a reference the record is a seal: all batches
     * that the partition group's earlier records refer to are durable. */
    RUN_TAG_UNSEALED = 2,
    RUN_TAG_SEALED = 3 /* the same references, after recovery has met their seal */
};

enum { RUN_REFERENCE_BYTES = 24 };

struct run_reference {
    int32_t partition;
    struct log_location location;
    size_t length;
    uint32_t header_crc; /* the batch's own CRC omits its offset and leader epoch */
};

/* The value of `header_crc` for a batch. */
uint32_t run_header_crc(const uint8_t *batch);

/* Writes RUN_REFERENCE_BYTES. */
void run_reference_store(const struct run_reference *reference, uint8_t *bytes);

/* Reads the record of one placed entry, with any tag. False if it is malformed. */
MUST_USE bool run_reference_load(const struct journal_record *record,
                                 struct run_reference *reference);

/* Reads the entry's payload from the partition log into a new block. `identity` is that of the
 * reference's partition. STATUS_CORRUPT if the batch is not there. Blocks. */
MUST_USE enum status run_reference_read(const struct journal_record *record,
                                        const struct log_identity *identity, struct slice *payload);

/* Whether the record has a list of references, which may be empty. */
bool run_record_is_list(const struct journal_record *record);

/* The number of entries in such a record. False if it is malformed. */
MUST_USE bool run_record_count(const struct journal_record *record, size_t *count);

/* The record of one of its entries; it borrows the payload. */
struct journal_record run_record_entry(const struct journal_record *record, size_t number);

#endif
