/* Up-conversion: a produced message set of magic 0 or 1 becomes one batch of magic 2.
 *
 * Keys and values stream from the decompressor to the compressor, so memory does not grow with the
 * uncompressed size. Work is paid from a credit, as in record_stream.h. The producer's offsets are
 * ignored, as in Kafka.
 */
#ifndef OTTLA_PROTOCOL_LEGACY_UP_CONVERSION_H
#define OTTLA_PROTOCOL_LEGACY_UP_CONVERSION_H

#include "protocol/legacy/message.h"
#include "protocol/records.h"

struct up_conversion;

struct up_conversion_options {
    enum compression compression; /* of the batch; COMPRESSION_COUNT: that of the messages */
    int32_t level;
    size_t max_bytes;    /* of the batch, and of each message as it was sent */
    size_t prefix_bytes; /* room in front of the batch */
    bool is_stored;      /* keeps offsets and the timestamp type; for stored_messages.h */
};

/* Starts on records that satisfy is_message_set. They must outlive the conversion. */
struct up_conversion *up_conversion_new(struct view set,
                                        const struct up_conversion_options *options);

/* Continues, and subtracts its work from *credit.
 * STATUS_OK: *output has the prefix and the batch, and is valid until the conversion is freed.
 * STATUS_BUSY: the credit is spent; call again with more.
 * STATUS_CORRUPT: the checksum of a message is wrong.
 * STATUS_LIMIT: a message or the batch exceeds max_bytes, or a snappy block its limit.
 * STATUS_INVALID: a message is malformed or differs from the first in magic or codec, or a wrapper
 * is empty, nested, undecodable or uses zstd. */
MUST_USE enum status up_conversion_run(struct up_conversion *conversion, int64_t *credit,
                                       struct view *output, struct batch_header *header);

/* Releases a conversion, complete or not. Null is allowed. */
void up_conversion_free(struct up_conversion *conversion);

#endif
