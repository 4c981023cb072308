/* Reads the records of a stored batch one at a time.
 *
 * A compressed batch may expand to thousands of times its size, so no reader holds a whole one.
 * The cursor holds one record and the codec's history. Produce limits both to
 * record_limit_bytes. A batch that it has not validated may have larger records, which the cursor
 * passes in pieces.
 */
#ifndef OTTLA_PROTOCOL_RECORD_CURSOR_H
#define OTTLA_PROTOCOL_RECORD_CURSOR_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/compress.h"
#include "protocol/records.h"

enum {
    RECORD_LIMIT_MIN_BYTES = 16 * 1024 * 1024,
    BATCH_EXPANDED_MAX_BYTES = 1024 * 1024 * 1024, /* bounds the time of one pass */
    RECORD_HEADER_COST = 8, /* bytes; a reader needs more for a header than its encoding takes */
};

/* The max uncompressed size of a compressed record in a topic with this max.message.bytes. */
static inline size_t record_limit_bytes(int32_t max_message_bytes)
{
    return max_message_bytes > RECORD_LIMIT_MIN_BYTES ? (size_t)max_message_bytes
                                                      : RECORD_LIMIT_MIN_BYTES;
}

/* The size of a compressed record that counts against that limit. */
static inline size_t record_cost_bytes(size_t size_bytes, int32_t header_count)
{
    return size_bytes + (size_t)header_count * RECORD_HEADER_COST;
}

/* Starts zeroed, and can be reused for any number of batches. The caller may change
 * max_record_bytes and decompressor.max_history_bytes at any time. */
struct record_cursor {
    size_t max_record_bytes; /* of a compressed record, without its length field; 0: any size */
    struct decompressor decompressor;
    struct record_iterator iterator; /* over the batch, or over the end of `plain` */
    uint64_t total_bytes;            /* decompressed so far */
    struct view encoded;             /* the latest record; null if it exceeded the limit */
    size_t large_bytes;              /* the encoded size of the latest one that did */

    /* Private. */
    struct buffer plain;
    size_t unread_bytes; /* of that record */
    enum status input;   /* the decompressor's latest status; STATUS_NOT_FOUND at its end */
};

/* Starts on a batch that passed batch_next, and stays alive while it is read. */
void record_cursor_start(struct record_cursor *cursor, struct view batch,
                         const struct batch_header *header);

/* Continues in another copy of the same compressed batch. */
void record_cursor_move(struct record_cursor *cursor, struct view batch);

/* Reads the next record, which is valid until the cursor decompresses again. Decompression
 * subtracts its bytes from *credit, and stops when that is not positive. The credit may be null.
 * STATUS_NOT_FOUND: all records that the header counts were read, and nothing follows them.
 * STATUS_BUSY: the credit is spent; call again with more.
 * STATUS_LIMIT: the record exceeds max_record_bytes, so only its offset and timestamp are set. The
 * next call passes it.
 * STATUS_UNSUPPORTED: the codec's history exceeds its limit; call again if that was raised.
 * STATUS_CORRUPT: the compressed data or a record is malformed, or the record count is wrong. */
MUST_USE enum status record_cursor_next(struct record_cursor *cursor, int64_t *credit,
                                        struct record *record);

/* Directly after STATUS_LIMIT: the next call reads that record again. */
void record_cursor_repeat(struct record_cursor *cursor);

/* After STATUS_LIMIT: the next bytes of that record, beginning with its length field. They are at
 * least RECORD_HEAD_MAX_BYTES, or all that is left of it. STATUS_NOT_FOUND at the record's end;
 * the last two errors above. */
MUST_USE enum status record_cursor_peek(struct record_cursor *cursor, struct view *bytes);

/* Passes that many of the bytes from record_cursor_peek. */
void record_cursor_consume(struct record_cursor *cursor, size_t bytes);

/* Releases the memory; the struct is zeroed. */
void record_cursor_free(struct record_cursor *cursor);

#endif
