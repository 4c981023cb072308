/* Messages of magic 0 and 1, the record format before Kafka 0.11.
 *
 * A message set is a sequence of: offset (8 bytes), size (4), CRC-32 of the rest (4), magic (1),
 * attributes (1), timestamp (8, magic 1 only), key and value (each an int32 length, -1 for null,
 * and the bytes). A compressed message is a wrapper whose value is another message set. A wrapper
 * has the offset of its last inner message. Inner offsets are absolute with magic 0, and relative
 * to the first inner message with magic 1.
 */
#ifndef OTTLA_PROTOCOL_LEGACY_MESSAGE_H
#define OTTLA_PROTOCOL_LEGACY_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/view.h"
#include "protocol/compress.h"

enum {
    MESSAGE_SIZE_AT = 8,
    MESSAGE_CRC_AT = 12, /* the size counts the bytes from here */
    MESSAGE_MAGIC_AT = 16,
    MESSAGE_ATTRIBUTES_AT = 17,
    MESSAGE_TIMESTAMP_AT = 18,
    MESSAGE_LENGTH_BYTES = 4,
    MESSAGE_HEAD_MAX_BYTES = 30,
    LZ4_HEADER_MAX_BYTES = 19,
};

/* The fields of a message in front of its key. */
struct message_head {
    int64_t offset;
    int32_t size;
    uint32_t crc;
    int8_t magic;
    uint8_t attributes; /* compression and timestamp type, as in enum batch_attribute */
    int64_t timestamp;  /* -1 with magic 0 */
    int32_t key_length;
};

/* The encoded size of a head. */
static inline size_t message_head_bytes(int8_t magic)
{
    return magic == 0 ? MESSAGE_HEAD_MAX_BYTES - sizeof(int64_t) : MESSAGE_HEAD_MAX_BYTES;
}

/* Whether the records of a Produce request start with a message of magic 0 or 1. */
static inline bool is_message_set(struct view records)
{
    return records.length > MESSAGE_MAGIC_AT && records.data[MESSAGE_MAGIC_AT] <= 1;
}

/* Reads message_head_bytes(magic) bytes. False if the message has another magic, or if its key and
 * the length of its value do not fit its size. */
bool message_head_read(const uint8_t *bytes, int8_t magic, struct message_head *head);

/* Writes message_head_bytes(head->magic) bytes. */
void message_head_write(uint8_t *bytes, const struct message_head *head);

/* The bytes of the value, by the size of a message whose head was read. */
size_t message_value_bytes(const struct message_head *head);

/* Whether an encoded value length agrees with message_value_bytes. */
bool message_has_value_length(const struct message_head *head, int32_t length);

/* Extends a CRC-32 that starts at 0. */
uint32_t message_crc(uint32_t crc, struct view bytes);

/* The size of the header of an LZ4 frame; 0 if the frame is shorter than that. */
size_t lz4_header_bytes(struct view frame);

/* Sets the checksum in the last byte of an LZ4 frame header. Kafka's clients compute it wrongly for
 * magic 0, with the frame's magic number (KIP-57); `is_magic_0` selects that form. */
void lz4_header_set_checksum(uint8_t *header, size_t length, bool is_magic_0);

/* A compressor that collects small writes, because each write costs a call into the codec and, with
 * snappy, a block. Starts zeroed. */
struct staged_compressor {
    struct compressor compressor;
    struct buffer staged;
};

/* The most bytes that a converter handles between two checks of its credit. */
enum { CONVERSION_STEP_BYTES = 32 * 1024 };

/* compressor_write. Returns the work, in the units of record_stream_next. */
int64_t staged_compressor_write(struct staged_compressor *stream, struct view input,
                                struct buffer *output);

/* Writes the collected bytes, and finishes the stream. */
void staged_compressor_finish(struct staged_compressor *stream, struct buffer *output);

/* Releases a stream, finished or not. */
void staged_compressor_free(struct staged_compressor *stream);

#endif
