/* The parts of the legacy message format that both directions of conversion use. */
#include "protocol/legacy/message.h"

#include <assert.h>
#include <isa-l/crc.h>
#include <string.h>

#include "base/bytes.h"

enum {
    LZ4_MAGIC_BYTES = 4,
    LZ4_HEADER_MIN_BYTES = 7,
    LZ4_FLAG_CONTENT_SIZE = 0x08,
    LZ4_FLAG_DICTIONARY = 0x01,
    COMPRESS_COST = 8, /* credit for each byte that is compressed */
};

static int64_t value_bytes(const struct message_head *head)
{
    int64_t fixed =
        (int64_t)message_head_bytes(head->magic) - MESSAGE_CRC_AT + MESSAGE_LENGTH_BYTES;
    return head->size - fixed - (head->key_length > 0 ? head->key_length : 0);
}

bool message_head_read(const uint8_t *bytes, int8_t magic, struct message_head *head)
{
    assert(magic == 0 || magic == 1);
    *head = (struct message_head){
        .offset = (int64_t)load_be64(bytes),
        .size = (int32_t)load_be32(bytes + MESSAGE_SIZE_AT),
        .crc = load_be32(bytes + MESSAGE_CRC_AT),
        .magic = (int8_t)bytes[MESSAGE_MAGIC_AT],
        .attributes = bytes[MESSAGE_ATTRIBUTES_AT],
        .timestamp = magic == 0 ? -1 : (int64_t)load_be64(bytes + MESSAGE_TIMESTAMP_AT),
        .key_length = (int32_t)load_be32(bytes + message_head_bytes(magic) - MESSAGE_LENGTH_BYTES),
    };
    return head->magic == magic && head->key_length >= -1 && value_bytes(head) >= 0;
}

void message_head_write(uint8_t *bytes, const struct message_head *head)
{
    assert(head->magic == 0 || head->magic == 1);
    store_be64(bytes, (uint64_t)head->offset);
    store_be32(bytes + MESSAGE_SIZE_AT, (uint32_t)head->size);
    store_be32(bytes + MESSAGE_CRC_AT, head->crc);
    bytes[MESSAGE_MAGIC_AT] = (uint8_t)head->magic;
    bytes[MESSAGE_ATTRIBUTES_AT] = head->attributes;
    if (head->magic > 0) {
        store_be64(bytes + MESSAGE_TIMESTAMP_AT, (uint64_t)head->timestamp);
    }
    store_be32(bytes + message_head_bytes(head->magic) - MESSAGE_LENGTH_BYTES,
               (uint32_t)head->key_length);
}

size_t message_value_bytes(const struct message_head *head)
{
    assert(value_bytes(head) >= 0);
    return (size_t)value_bytes(head);
}

bool message_has_value_length(const struct message_head *head, int32_t length)
{
    return (length == -1 ? 0 : length) == value_bytes(head);
}

uint32_t message_crc(uint32_t crc, struct view bytes)
{
    return bytes.length == 0 ? crc : crc32_gzip_refl(crc, bytes.data, bytes.length);
}

size_t lz4_header_bytes(struct view frame)
{
    if (frame.length < LZ4_HEADER_MIN_BYTES) {
        return 0;
    }
    uint8_t flags = frame.data[LZ4_MAGIC_BYTES];
    size_t length = LZ4_HEADER_MIN_BYTES;
    length += (flags & LZ4_FLAG_CONTENT_SIZE) != 0 ? sizeof(uint64_t) : 0;
    length += (flags & LZ4_FLAG_DICTIONARY) != 0 ? sizeof(uint32_t) : 0;
    return length <= frame.length ? length : 0;
}

static uint32_t rotate_left(uint32_t value, int bits)
{
    return value << bits | value >> (32 - bits);
}

/* XXH32 with seed 0, for fewer than 16 bytes. liblz4 does not export its own. */
static uint32_t short_xxh32(const uint8_t *bytes, size_t length)
{
    static const uint32_t primes[] = {0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1};
    assert(length < 16);
    uint32_t hash = primes[4] + (uint32_t)length;
    size_t at = 0;
    for (; at + 4 <= length; at += 4) {
        uint32_t word = __builtin_bswap32(load_be32(bytes + at));
        hash = rotate_left(hash + word * primes[2], 17) * primes[3];
    }
    for (; at < length; at++) {
        hash = rotate_left(hash + bytes[at] * primes[4], 11) * primes[0];
    }
    hash = (hash ^ hash >> 15) * primes[1];
    hash = (hash ^ hash >> 13) * primes[2];
    return hash ^ hash >> 16;
}

void lz4_header_set_checksum(uint8_t *header, size_t length, bool is_magic_0)
{
    assert(length >= LZ4_HEADER_MIN_BYTES && length <= LZ4_HEADER_MAX_BYTES);
    size_t from = is_magic_0 ? 0 : LZ4_MAGIC_BYTES;
    header[length - 1] = (uint8_t)(short_xxh32(header + from, length - 1 - from) >> 8);
}

int64_t staged_compressor_write(struct staged_compressor *stream, struct view input,
                                struct buffer *output)
{
    if (input.length == 0) {
        return 0;
    }
    if (stream->compressor.compression == COMPRESSION_NONE) {
        buffer_append(output, input.data, input.length);
        return (int64_t)input.length;
    }
    assert(stream->staged.length < CONVERSION_STEP_BYTES);
    buffer_append(&stream->staged, input.data, input.length);
    if (stream->staged.length >= CONVERSION_STEP_BYTES) {
        size_t rest = stream->staged.length % CONVERSION_STEP_BYTES;
        size_t taken = stream->staged.length - rest;
        compressor_write(&stream->compressor, (struct view){stream->staged.data, taken}, output);
        memmove(stream->staged.data, stream->staged.data + taken, rest);
        stream->staged.length = rest;
    }
    return (int64_t)input.length * COMPRESS_COST;
}

void staged_compressor_finish(struct staged_compressor *stream, struct buffer *output)
{
    if (stream->compressor.compression != COMPRESSION_NONE) {
        compressor_write(&stream->compressor, buffer_view(&stream->staged), output);
        compressor_finish(&stream->compressor, output);
    }
    stream->staged.length = 0;
}

void staged_compressor_free(struct staged_compressor *stream)
{
    compressor_free(&stream->compressor);
    buffer_free(&stream->staged);
}
