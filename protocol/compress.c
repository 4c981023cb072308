/* Dispatch to the codecs, and the whole-buffer functions on top of the streams. The output of
 * compress_unpack stops at the limit, whatever the input claims about its size. */
#include "protocol/compress.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "base/min_max.h"
#include "protocol/compress_formats.h"

enum {
    ROOM_MIN_BYTES = 512,
    ROOM_MAX_BYTES = 1 << 20,
    KEPT_BYTES = 4 << 20, /* a larger buffer is not kept for the next stream */
};

/* Null for COMPRESSION_NONE. */
static const struct compress_format *const formats[COMPRESSION_COUNT] = {
    [COMPRESSION_GZIP] = &compress_gzip,
    [COMPRESSION_SNAPPY] = &compress_snappy,
    [COMPRESSION_LZ4] = &compress_lz4,
    [COMPRESSION_ZSTD] = &compress_zstd,
};

static atomic_size_t process_history_bytes = DECOMPRESSOR_HISTORY_MAX_BYTES;

void decompressor_limit_history(size_t bytes)
{
    process_history_bytes = min_u64(bytes, DECOMPRESSOR_HISTORY_MAX_BYTES);
}

bool decompressor_may_keep(const struct decompressor *stream, uint64_t bytes)
{
    return bytes <= process_history_bytes &&
           (stream->max_history_bytes == 0 || bytes <= stream->max_history_bytes);
}

enum status decompressor_start(struct decompressor *stream, enum compression compression,
    struct view input)
{
    if (compression >= COMPRESSION_COUNT) {
        return STATUS_INVALID;
    }
    decompressor_trim(stream); /* zstd would fill the large window of an earlier stream */
    stream->compression = compression;
    stream->input = input;
    stream->made_bytes = 0;
    stream->window_bytes = 0;
    stream->is_complete = compression == COMPRESSION_NONE;
    if (compression == COMPRESSION_NONE) {
        return STATUS_OK;
    }
    return input.length == 0 ? STATUS_TRUNCATED : formats[compression]->read_start(stream);
}

enum status decompressor_read(struct decompressor *stream, uint8_t *output, size_t capacity,
    size_t *made)
{
    size_t left = stream->input.length;
    assert(capacity > 0 && stream->compression < COMPRESSION_COUNT);
    *made = 0;
    if (left == 0 && stream->is_complete) {
        return STATUS_NOT_FOUND;
    }
    if (stream->compression == COMPRESSION_NONE) {
        *made = min_u64(left, capacity);
        memcpy(output, stream->input.data, *made);
        decompressor_consume(stream, *made);
        return STATUS_OK;
    }
    enum status status = formats[stream->compression]->read(stream, output, capacity, made);
    bool is_stuck = *made == 0 && stream->input.length == left && !stream->is_complete;
    assert(*made <= capacity);
    stream->made_bytes += *made;
    return status == STATUS_OK && is_stuck ? STATUS_TRUNCATED : status;
}

void decompressor_trim(struct decompressor *stream)
{
    void **zstd = &stream->contexts[COMPRESSION_ZSTD];
    if (stream->block.capacity > KEPT_BYTES) {
        buffer_free(&stream->block);
    }
    if (*zstd != NULL && compress_zstd_context_bytes(*zstd) > KEPT_BYTES) {
        compress_zstd.read_free(*zstd);
        *zstd = NULL;
    }
}

void decompressor_free(struct decompressor *stream)
{
    for (int i = 0; i < COMPRESSION_COUNT; i++) {
        if (stream->contexts[i] != NULL) {
            formats[i]->read_free(stream->contexts[i]);
        }
    }
    buffer_free(&stream->block);
    *stream = (struct decompressor){0};
}

void compressor_start(struct compressor *stream, enum compression compression, int32_t level,
    uint64_t total_bytes, struct buffer *output)
{
    assert(compression < COMPRESSION_COUNT && stream->context == NULL);
    stream->compression = compression;
    if (compression != COMPRESSION_NONE) {
        formats[compression]->write_start(stream, level, total_bytes, output);
    }
}

void compressor_write(struct compressor *stream, struct view input, struct buffer *output)
{
    if (stream->compression == COMPRESSION_NONE) {
        buffer_append(output, input.data, input.length);
    } else if (input.length > 0) {
        formats[stream->compression]->write(stream, input, output);
    }
}

void compressor_finish(struct compressor *stream, struct buffer *output)
{
    if (stream->context != NULL) {
        formats[stream->compression]->write_finish(stream, output);
    }
}

void compressor_free(struct compressor *stream)
{
    if (stream->context != NULL) {
        formats[stream->compression]->write_free(stream->context);
    }
    *stream = (struct compressor){0};
}

void compress_pack(enum compression compression, int32_t level, struct view input,
    struct buffer *output)
{
    struct compressor stream = {0};
    compressor_start(&stream, compression, level, input.length, output);
    compressor_write(&stream, input, output);
    compressor_finish(&stream, output);
    compressor_free(&stream);
}

enum status compress_unpack(enum compression compression, struct view input, size_t limit_bytes,
    struct buffer *output)
{
    assert(limit_bytes < SIZE_MAX / 2);
    struct decompressor stream = {.max_history_bytes = limit_bytes + 1};
    size_t start = output->length;
    size_t step = min_u64(ROOM_MIN_BYTES + 4 * input.length, ROOM_MAX_BYTES);
    enum status status = decompressor_start(&stream, compression, input);
    while (status == STATUS_OK) {
        /* One byte above the limit tells a stream that fills it from one that exceeds it. */
        size_t room = min_u64(step, limit_bytes + 1 - (output->length - start));
        size_t made = 0;
        status = decompressor_read(&stream, buffer_extend(output, room), room, &made);
        output->length -= room - made;
        status = output->length - start > limit_bytes ? STATUS_LIMIT : status;
    }
    decompressor_free(&stream);
    if (status != STATUS_NOT_FOUND) {
        output->length = start;
        return status;
    }
    assert(output->length - start <= limit_bytes);
    return STATUS_OK;
}
