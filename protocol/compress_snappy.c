/* Snappy in the frame of snappy-java, and as one raw block, which librdkafka and others send. The
 * frame is eight magic bytes, two int32 versions, and blocks of int32 length and raw snappy. */
#include "protocol/compress_formats.h"

#include <assert.h>
#include <snappy-c.h>
#include <string.h>

#include "base/bytes.h"

enum {
    FRAME_MAGIC_BYTES = 8,
    FRAME_HEADER_BYTES = 16,
    BLOCK_HEADER_BYTES = 4,
    BLOCK_INPUT_BYTES = 32 * 1024,
    /* Three bytes of input can ask for 64 bytes of output, and no element does better. */
    EXPANSION_LIMIT = 22
};

static const uint8_t frame_magic[FRAME_MAGIC_BYTES] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};

static void pack_block(struct view input, struct buffer *output)
{
    size_t length = output->length;
    size_t packed = snappy_max_compressed_length(input.length);
    uint8_t *at = buffer_extend(output, BLOCK_HEADER_BYTES + packed);
    snappy_status status = snappy_compress((const char *)input.data, input.length,
        (char *)at + BLOCK_HEADER_BYTES, &packed);
    assert(status == SNAPPY_OK);
    store_be32(at, (uint32_t)packed);
    output->length = length + BLOCK_HEADER_BYTES + packed;
}

static void write_start(struct compressor *stream, int32_t level, uint64_t total_bytes,
    struct buffer *output)
{
    (void)stream;
    (void)level;
    (void)total_bytes;
    buffer_append(output, frame_magic, sizeof frame_magic);
    buffer_append_be32(output, 1);  /* version */
    buffer_append_be32(output, 1);  /* lowest version that can read it */
}

static void write_some(struct compressor *stream, struct view input, struct buffer *output)
{
    (void)stream;
    for (size_t from = 0; from < input.length; from += BLOCK_INPUT_BYTES) {
        size_t left = input.length - from;
        pack_block(view_slice(input, from, left < BLOCK_INPUT_BYTES ? left : BLOCK_INPUT_BYTES),
            output);
    }
}

/* A raw block names its unpacked length; it is believed only as far as the block can carry it. */
static enum status unpack_block(struct decompressor *stream, struct view block)
{
    size_t length = 0;
    const char *data = (const char *)block.data;
    if (snappy_uncompressed_length(data, block.length, &length) != SNAPPY_OK ||
        length / EXPANSION_LIMIT > block.length) {
        return STATUS_INVALID;
    }
    if (!decompressor_may_keep(stream, length)) {
        return STATUS_LIMIT;
    }
    stream->block.length = 0;
    stream->block_read_bytes = 0;
    char *at = (char *)buffer_extend(&stream->block, length);
    size_t unpacked = length;
    snappy_status status = snappy_uncompress(data, block.length, at, &unpacked);
    assert(status != SNAPPY_OK || unpacked == length);
    return status == SNAPPY_OK ? STATUS_OK : STATUS_INVALID;
}

static bool starts_frame(struct view input)
{
    return input.length >= FRAME_MAGIC_BYTES &&
           memcmp(input.data, frame_magic, FRAME_MAGIC_BYTES) == 0;
}

static enum status next_block(struct decompressor *stream)
{
    const struct view before = stream->input;
    if (stream->is_framed && stream->input.length >= FRAME_HEADER_BYTES &&
        starts_frame(stream->input)) {
        decompressor_consume(stream, FRAME_HEADER_BYTES); /* frames may be concatenated */
    }
    size_t length = stream->input.length;
    if (stream->is_framed) {
        if (length < BLOCK_HEADER_BYTES ||
            load_be32(stream->input.data) > length - BLOCK_HEADER_BYTES) {
            return STATUS_TRUNCATED;
        }
        length = load_be32(stream->input.data);
        decompressor_consume(stream, BLOCK_HEADER_BYTES);
    }
    struct view block = view_slice(stream->input, 0, length);
    decompressor_consume(stream, length);
    enum status status = unpack_block(stream, block);
    stream->input = status == STATUS_LIMIT ? before : stream->input;
    return status;
}

static enum status read_start(struct decompressor *stream)
{
    struct view input = stream->input;
    stream->is_framed = starts_frame(input);
    if (stream->is_framed && input.length < FRAME_HEADER_BYTES) {
        return STATUS_TRUNCATED;
    }
    decompressor_consume(stream, stream->is_framed ? FRAME_HEADER_BYTES : 0);
    stream->is_complete = true;
    return STATUS_OK;
}

/* The stream is complete whenever the current block has been read. */
static enum status read_some(struct decompressor *stream, uint8_t *output, size_t capacity,
    size_t *made)
{
    enum status status = stream->is_complete ? next_block(stream) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    size_t left = stream->block.length - stream->block_read_bytes;
    *made = left < capacity ? left : capacity;
    memcpy(output, stream->block.data + stream->block_read_bytes, *made);
    stream->block_read_bytes += *made;
    stream->is_complete = *made == left;
    return STATUS_OK;
}

/* It has no contexts. */
const struct compress_format compress_snappy = {
    .read_start = read_start, .read = read_some, .write_start = write_start, .write = write_some,
};
