/* LZ4 frames. Written with independent 64 KiB blocks and no checksums, as the Java client does;
 * read with any parameters, and one frame after another, unless the stream is strict. */
#include "protocol/compress_formats.h"

#include <assert.h>
#include <lz4frame.h>
#include <lz4hc.h>
#include <string.h>

enum {
    KAFKA_FAST_LEVEL = 9,    /* Kafka's default level, which selects its fast compressor */
    FLAGS_POSITION = 4,      /* behind the magic number */
    FLAG_INDEPENDENT = 0x20, /* blocks do not refer to earlier ones */
    FLAG_DICTIONARY = 0x01,
};

static const uint8_t frame_magic[FLAGS_POSITION] = {0x04, 0x22, 0x4d, 0x18};

static int clamp_level(int32_t level)
{
    if (level == COMPRESS_LEVEL_DEFAULT || level == KAFKA_FAST_LEVEL || level < 1) {
        return 0;
    }
    return level > LZ4HC_CLEVEL_MAX ? LZ4HC_CLEVEL_MAX : level;
}

/* Gives back the part of `room` bytes at the end of the output that the library did not write. */
static void keep_written(struct buffer *output, size_t room, size_t written)
{
    assert(!LZ4F_isError(written) && written <= room);
    output->length -= room - written;
}

static void write_start(struct compressor *stream, int32_t level, uint64_t total_bytes,
    struct buffer *output)
{
    (void)total_bytes;
    LZ4F_blockSizeID_t block = level == COMPRESS_LEVEL_LONG_HISTORY ? LZ4F_max4MB : LZ4F_max64KB;
    LZ4F_preferences_t preferences = {
        .frameInfo = {.blockSizeID = block, .blockMode = LZ4F_blockIndependent},
        .compressionLevel = clamp_level(level),
    };
    LZ4F_cctx *context = NULL;
    LZ4F_errorCode_t code = LZ4F_createCompressionContext(&context, LZ4F_VERSION);
    assert(!LZ4F_isError(code) && context != NULL);
    stream->context = context;
    stream->is_long = block == LZ4F_max4MB;
    size_t room = LZ4F_HEADER_SIZE_MAX;
    uint8_t *at = buffer_extend(output, room);
    keep_written(output, room, LZ4F_compressBegin(context, at, room, &preferences));
}

static size_t bound_of(const struct compressor *stream, size_t input_bytes)
{
    static const LZ4F_preferences_t long_blocks = {.frameInfo.blockSizeID = LZ4F_max4MB};
    return LZ4F_compressBound(input_bytes, stream->is_long ? &long_blocks : NULL);
}

static void write_some(struct compressor *stream, struct view input, struct buffer *output)
{
    size_t room = bound_of(stream, input.length);
    uint8_t *at = buffer_extend(output, room);
    keep_written(output, room,
        LZ4F_compressUpdate(stream->context, at, room, input.data, input.length, NULL));
}

static void write_finish(struct compressor *stream, struct buffer *output)
{
    size_t room = bound_of(stream, 0);
    uint8_t *at = buffer_extend(output, room);
    keep_written(output, room, LZ4F_compressEnd(stream->context, at, room, NULL));
}

static void write_free(void *context)
{
    LZ4F_freeCompressionContext(context);
}

/* Kafka's Java client reads a single frame of independent blocks without a dictionary. */
static bool is_java_frame(struct view input)
{
    return input.length > FLAGS_POSITION && memcmp(input.data, frame_magic, FLAGS_POSITION) == 0 &&
           (input.data[FLAGS_POSITION] & (FLAG_INDEPENDENT | FLAG_DICTIONARY)) == FLAG_INDEPENDENT;
}

static enum status read_start(struct decompressor *stream)
{
    LZ4F_dctx *context = stream->contexts[COMPRESSION_LZ4];
    if (stream->is_strict && !is_java_frame(stream->input)) {
        return STATUS_INVALID;
    }
    if (stream->is_lz4_context_clean) {
        return STATUS_OK;
    }
    /* A new context: in liblz4 1.9 a reset keeps the content size of an abandoned frame, which
     * would fail the next one. */
    LZ4F_freeDecompressionContext(context);
    LZ4F_errorCode_t code = LZ4F_createDecompressionContext(&context, LZ4F_VERSION);
    assert(!LZ4F_isError(code) && context != NULL);
    stream->contexts[COMPRESSION_LZ4] = context;
    return STATUS_OK;
}

static void read_free(void *context)
{
    LZ4F_freeDecompressionContext(context);
}

/* 0 from the library says that a frame is complete. */
static enum status read_some(struct decompressor *stream, uint8_t *output, size_t capacity,
    size_t *made)
{
    size_t taken = stream->input.length;
    size_t written = capacity;
    if (stream->is_complete && stream->is_strict) {
        return STATUS_INVALID;
    }
    size_t wanted = LZ4F_decompress(stream->contexts[COMPRESSION_LZ4], output, &written,
        stream->input.data, &taken, NULL);
    stream->is_lz4_context_clean = wanted == 0;
    if (LZ4F_isError(wanted)) {
        return STATUS_INVALID;
    }
    *made = written;
    decompressor_consume(stream, taken);
    stream->is_complete = wanted == 0;
    return STATUS_OK;
}

const struct compress_format compress_lz4 = {
    read_start, read_some, read_free, write_start, write_some, write_finish, write_free,
};
