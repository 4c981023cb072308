/* gzip by zlib: one member is written, several are read. Bytes behind the last member that are no
 * member themselves make the input invalid. */
#include "protocol/compress_formats.h"

#include <assert.h>
#include <limits.h>
#include <stddef.h>
#include <stdlib.h>

#include <zlib.h>

#include "base/memory.h"

/* 15 bits of window, and 16 says gzip instead of the zlib format. */
enum { GZIP_WINDOW_BITS = 15 + 16, GZIP_MEMORY_LEVEL = 8, OUTPUT_STEP_BYTES = 16 * 1024 };

static void *input_bytes(struct view input)
{
    return (void *)(uintptr_t)input.data;  /* zlib does not change its input */
}

static int clamp_level(int32_t level)
{
    if (level <= COMPRESS_LEVEL_LONG_HISTORY || level == Z_DEFAULT_COMPRESSION) {
        return Z_DEFAULT_COMPRESSION;
    }
    return level < 1 ? 1 : level > 9 ? 9 : level;
}

static void write_start(struct compressor *stream, int32_t level, uint64_t total_bytes,
    struct buffer *output)
{
    (void)total_bytes;
    (void)output;
    stream->context = memory_new_zero(1, sizeof(z_stream));
    int code = deflateInit2(stream->context, clamp_level(level), Z_DEFLATED, GZIP_WINDOW_BITS,
        GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY);
    assert(code == Z_OK);
}

static void deflate_all(z_stream *zlib, struct view input, int flush, struct buffer *output)
{
    assert(input.length <= INT_MAX);
    zlib->next_in = input_bytes(input);
    zlib->avail_in = (uInt)input.length;
    do {
        zlib->next_out = buffer_extend(output, OUTPUT_STEP_BYTES);
        zlib->avail_out = OUTPUT_STEP_BYTES;
        int code = deflate(zlib, flush);
        assert(code != Z_STREAM_ERROR);
        output->length -= zlib->avail_out;
    } while (zlib->avail_out == 0);
}

static void write_some(struct compressor *stream, struct view input, struct buffer *output)
{
    deflate_all(stream->context, input, Z_NO_FLUSH, output);
}

static void write_finish(struct compressor *stream, struct buffer *output)
{
    deflate_all(stream->context, VIEW_EMPTY, Z_FINISH, output);
}

static void write_free(void *context)
{
    deflateEnd(context);
    free(context);
}

static enum status read_start(struct decompressor *stream)
{
    void **context = &stream->contexts[COMPRESSION_GZIP];
    if (stream->input.length > INT_MAX) {
        return STATUS_LIMIT;
    }
    if (*context == NULL) {
        *context = memory_new_zero(1, sizeof(z_stream));
        int code = inflateInit2(*context, GZIP_WINDOW_BITS);
        assert(code == Z_OK);
    }
    inflateReset(*context);
    return STATUS_OK;
}

static enum status read_some(struct decompressor *stream, uint8_t *output, size_t capacity,
    size_t *made)
{
    z_stream *zlib = stream->contexts[COMPRESSION_GZIP];
    assert(capacity <= UINT_MAX);
    zlib->next_in = input_bytes(stream->input);
    zlib->avail_in = (uInt)stream->input.length;
    zlib->next_out = output;
    zlib->avail_out = (uInt)capacity;
    int code = inflate(zlib, Z_NO_FLUSH);
    assert(code != Z_MEM_ERROR && code != Z_STREAM_ERROR);
    *made = capacity - zlib->avail_out;
    decompressor_consume(stream, stream->input.length - zlib->avail_in);
    stream->is_complete = code == Z_STREAM_END;
    if (code == Z_STREAM_END) {
        inflateReset(zlib); /* another member may follow */
    }
    return code == Z_OK || code == Z_STREAM_END || code == Z_BUF_ERROR ? STATUS_OK : STATUS_INVALID;
}

static void read_free(void *context)
{
    inflateEnd(context);
    free(context);
}

const struct compress_format compress_gzip = {
    read_start, read_some, read_free, write_start, write_some, write_finish, write_free,
};
