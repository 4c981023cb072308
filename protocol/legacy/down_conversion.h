/* Down-conversion: a stored batch of magic 2 becomes messages of magic 0 or 1.
 *
 * A compressed batch becomes one wrapper with the same codec. Headers are dropped, and timestamps
 * too for magic 0. Control batches yield nothing. A message has its checksum in front, so one
 * uncompressed record is in memory at a time. Work is paid from a credit, as in record_stream.h.
 */
#ifndef OTTLA_PROTOCOL_LEGACY_DOWN_CONVERSION_H
#define OTTLA_PROTOCOL_LEGACY_DOWN_CONVERSION_H

#include "protocol/legacy/message.h"
#include "protocol/records.h"

/* The max uncompressed size of a record of a compressed batch. */
enum { DOWN_CONVERSION_RECORD_MAX_BYTES = 64 * 1024 * 1024 };

struct down_conversion_options {
    int8_t magic;
    int64_t from_offset; /* earlier records are left out */
    /* Records that would take the output beyond this length are left out, except the first of an
     * empty output. The uncompressed size counts for the next record; a wrapper may still exceed
     * the length by the bytes that its codec has buffered. */
    size_t max_bytes;
};

/* Starts zeroed, and serves one batch after the other. */
struct down_conversion {
    bool is_cut; /* the result: a limit ended the batch before its last record */

    struct down_conversion_options options;
    struct batch_header header;
    struct buffer *output;
    size_t start_bytes; /* the output's length before this batch */
    int32_t records_left;

    struct decompressor decompressor;
    struct buffer plain; /* of a compressed batch; the window is its end */
    struct view window;  /* uncompressed bytes that are not parsed yet */
    size_t skip_bytes;

    uint8_t head[MESSAGE_HEAD_MAX_BYTES];
    uint8_t value_length[MESSAGE_LENGTH_BYTES];
    struct view pieces[4]; /* the unwritten part of the current message */
    size_t next_piece;

    struct staged_compressor compressor;
    int64_t first_offset;      /* of the messages so far; -1: there are none */
    struct message_head outer; /* of the wrapper */
};

/* Starts on a batch that passed batch_validate and outlives the conversion. The messages are
 * appended to `output`. STATUS_UNSUPPORTED: the batch uses zstd, which has no legacy form.
 * STATUS_CORRUPT: its compressed data is invalid. */
MUST_USE enum status down_conversion_start(struct down_conversion *conversion, struct view batch,
                                           const struct batch_header *header,
                                           const struct down_conversion_options *options,
                                           struct buffer *output);

/* Continues, and subtracts its work from *credit.
 * STATUS_OK: the batch is done. STATUS_BUSY: the credit is spent; call again with more.
 * STATUS_LIMIT: its first wanted record, or a snappy block, is too large.
 * STATUS_CORRUPT: its records cannot be read. After an error the output is as it was before. */
MUST_USE enum status down_conversion_run(struct down_conversion *conversion, int64_t *credit);

/* Releases the memory, but not the output; the struct is zeroed. */
void down_conversion_free(struct down_conversion *conversion);

#endif
