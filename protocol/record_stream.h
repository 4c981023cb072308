/* A streaming parser for the records of one batch.
 *
 * It decompresses through a 64 KiB buffer and skips keys, values and headers, so memory does not
 * grow with the batch. Work is paid from a credit that the caller gives, so that an event loop can
 * read a large batch over many turns.
 */
#ifndef OTTLA_PROTOCOL_RECORD_STREAM_H
#define OTTLA_PROTOCOL_RECORD_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/compress.h"
#include "protocol/record_delay.h"
#include "protocol/records.h"

enum {
    RECORD_STREAM_BUFFER_BYTES = 64 * 1024,
    RECORD_STREAM_OBSERVED_BYTES = 17,
};

struct record_summary {
    int32_t offset_delta;
    int32_t size_bytes; /* uncompressed, without the length field */
    int32_t header_count;
    int64_t timestamp;
    bool has_key;
    struct record_delay delay; /* zeroed unless the stream reads delays */
};

enum record_part { RECORD_KEY, RECORD_VALUE, RECORD_HEADER_KEY, RECORD_HEADER_VALUE };

/* Gets the first RECORD_STREAM_OBSERVED_BYTES or more of a part, or the null view. */
typedef void record_observer(void *context, enum record_part part, struct view start,
                             size_t length);

/* Starts zeroed and can be reused for any number of batches. */
struct record_stream {
    struct decompressor decompressor; /* the caller may set is_strict and max_history_bytes */
    bool reads_delays;                /* and this */
    record_observer *observe;         /* and these two */
    void *observer;
    enum delay_header delay_header; /* of the current header */
    struct batch_header header;
    uint8_t *buffer;      /* RECORD_STREAM_BUFFER_BYTES; null until a batch is compressed */
    struct view window;   /* uncompressed bytes that are not parsed yet */
    bool is_drained;      /* no bytes follow the window */
    uint64_t total_bytes; /* uncompressed so far */
    int32_t records_left; /* not begun */
    int32_t headers_left; /* of the current record */
    int field;            /* the next one to parse */
    size_t record_left_bytes;
    size_t skip_bytes;
    struct record_summary record;
};

/* Starts reading a batch that passed batch_validate. Errors are those of record_stream_next. */
MUST_USE enum status record_stream_start(struct record_stream *stream, struct view batch,
                                         const struct batch_header *header);

/* Parses the next record. Decompression subtracts its bytes from *credit, and stops when that is
 * not positive.
 * STATUS_NOT_FOUND: all records that the header counts were read, and nothing follows them.
 * STATUS_BUSY: the credit is spent; call again with more.
 * STATUS_INVALID: a record is malformed, or the record count is wrong.
 * STATUS_CORRUPT: the compressed data is invalid.
 * STATUS_LIMIT: the codec's history exceeds its max. */
MUST_USE enum status record_stream_next(struct record_stream *stream, int64_t *credit,
                                        struct record_summary *record);

/* Takes the next uncompressed bytes without parsing them; they are valid until the next call and
 * may be empty. STATUS_NOT_FOUND at the end; errors as above. */
MUST_USE enum status record_stream_bytes(struct record_stream *stream, struct view *bytes);

/* Releases the buffers; the struct is zeroed. */
void record_stream_free(struct record_stream *stream);

#endif
