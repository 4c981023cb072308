/* Down-conversion: a stored batch of magic 2 becomes messages of magic 0 or 1.
 *
 * A compressed batch becomes one wrapper with the same codec. Headers are dropped, and timestamps
 * too for magic 0. Control batches yield nothing. A message has its checksum in front, so one
 * uncompressed record is in memory at a time. Work is paid from a credit, as in record_cursor.h.
 */
#ifndef OTTLA_PROTOCOL_LEGACY_DOWN_CONVERSION_H
#define OTTLA_PROTOCOL_LEGACY_DOWN_CONVERSION_H

#include "protocol/legacy/message.h"
#include "protocol/record_cursor.h"

struct down_conversion_options {
    int8_t magic;
    int64_t from_offset; /* earlier records are left out */
    /* Records that would take the output beyond this length are left out, except the first of an
     * empty output. The uncompressed size counts for the next record; a wrapper may still exceed
     * the length by the bytes that its codec has buffered. */
    size_t max_bytes;
    size_t max_record_bytes; /* as in record_cursor.h */
};

/* Starts zeroed, and serves one batch after the other. */
struct down_conversion {
    bool is_cut; /* the result: a limit ended the batch before its last record */

    struct down_conversion_options options;
    struct batch_header header;
    struct buffer *output;
    size_t start_bytes; /* the output's length before this batch */
    struct record_cursor cursor;

    uint8_t head[MESSAGE_HEAD_MAX_BYTES];
    uint8_t value_length[MESSAGE_LENGTH_BYTES];
    struct view pieces[4]; /* the unwritten part of the current message */
    size_t next_piece;

    struct staged_compressor compressor;
    int64_t first_offset;      /* of the messages so far; -1: there are none */
    struct message_head outer; /* of the wrapper */
};

/* Starts on a batch that passed batch_validate and outlives the conversion. The messages are
 * appended to `output`. STATUS_UNSUPPORTED: the batch uses zstd, which has no legacy form. */
MUST_USE enum status down_conversion_start(struct down_conversion *conversion, struct view batch,
                                           const struct batch_header *header,
                                           const struct down_conversion_options *options,
                                           struct buffer *output);

/* Continues, and subtracts its work from *credit.
 * STATUS_OK: the batch is done. STATUS_BUSY: the credit is spent; call again with more.
 * STATUS_LIMIT: its first wanted record, or its codec's history, is too large.
 * STATUS_CORRUPT: its records cannot be read. After an error the output is as it was before. */
MUST_USE enum status down_conversion_run(struct down_conversion *conversion, int64_t *credit);

/* Releases the memory, but not the output; the struct is zeroed. */
void down_conversion_free(struct down_conversion *conversion);

#endif
