/* zstd frames, read one after another. The window that a frame may ask for is bounded, since it is
 * memory that the sender chooses. */
#include "protocol/compress_formats.h"

#include <assert.h>
#include <zstd.h>

#include "base/bytes.h"
#include "base/min_max.h"

enum {
    WINDOW_LOG_LIMIT = 27,     /* 128 MiB, what level 22 needs and the library's own default */
    WRITE_WINDOW_LOG_MAX = 23, /* 8 MiB, that of level 19: bounds the compressor's tables too */
    LONG_WINDOW_LOG = 24,
    FIRST_ULTRA_LEVEL = 20,
    OUTPUT_STEP_BYTES = 16 * 1024,
};

_Static_assert(COMPRESS_SIZE_UNKNOWN == ZSTD_CONTENTSIZE_UNKNOWN, "passed on as it is");

static void write_start(struct compressor *stream, int32_t level, uint64_t total_bytes,
    struct buffer *output)
{
    (void)output;
    ZSTD_CCtx *context = ZSTD_createCCtx();
    assert(context != NULL);
    /* The library brings levels into its range by itself. */
    int chosen = level <= COMPRESS_LEVEL_LONG_HISTORY ? ZSTD_CLEVEL_DEFAULT : level;
    ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, chosen);
    if (chosen >= FIRST_ULTRA_LEVEL) {
        ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, WRITE_WINDOW_LOG_MAX);
    }
    if (level == COMPRESS_LEVEL_LONG_HISTORY) {
        ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, LONG_WINDOW_LOG);
        ZSTD_CCtx_setParameter(context, ZSTD_c_enableLongDistanceMatching, 1);
    }
    ZSTD_CCtx_setPledgedSrcSize(context, total_bytes);
    stream->context = context;
}

static void compress_all(ZSTD_CCtx *context, struct view input, ZSTD_EndDirective directive,
    struct buffer *output)
{
    ZSTD_inBuffer in = {input.data, input.length, 0};
    size_t pending;
    do {
        ZSTD_outBuffer out = {buffer_extend(output, OUTPUT_STEP_BYTES), OUTPUT_STEP_BYTES, 0};
        pending = ZSTD_compressStream2(context, &out, &in, directive);
        assert(!ZSTD_isError(pending));
        output->length -= out.size - out.pos;
    } while (in.pos < in.size || (directive == ZSTD_e_end && pending > 0));
}

static void write_some(struct compressor *stream, struct view input, struct buffer *output)
{
    compress_all(stream->context, input, ZSTD_e_continue, output);
}

static void write_finish(struct compressor *stream, struct buffer *output)
{
    compress_all(stream->context, VIEW_EMPTY, ZSTD_e_end, output);
}

static void write_free(void *context)
{
    ZSTD_freeCCtx(context);
}

static enum status read_start(struct decompressor *stream)
{
    void **context = &stream->contexts[COMPRESSION_ZSTD];
    if (*context == NULL) {
        *context = ZSTD_createDCtx();
        assert(*context != NULL);
        size_t code = ZSTD_DCtx_setParameter(*context, ZSTD_d_windowLogMax, WINDOW_LOG_LIMIT);
        assert(!ZSTD_isError(code));
    }
    ZSTD_DCtx_reset(*context, ZSTD_reset_session_only);
    return STATUS_OK;
}

/* The window of the frame at the front (RFC 8878, 3.1.1.1). A frame of another kind counts as
 * one with the largest window, unless it is skippable. */
static uint64_t window_of(struct view frame)
{
    enum { FLAGS_AT = 4, WINDOW_AT = 5, SINGLE_SEGMENT = 0x20, WINDOW_LOG_MIN = 10 };
    uint32_t magic = frame.length > WINDOW_AT ? __builtin_bswap32(load_be32(frame.data)) : 0;
    if (magic != ZSTD_MAGICNUMBER) {
        return (magic & ZSTD_MAGIC_SKIPPABLE_MASK) == ZSTD_MAGIC_SKIPPABLE_START ? 0 : UINT64_MAX;
    }
    if (frame.data[FLAGS_AT] & SINGLE_SEGMENT) {
        return ZSTD_getFrameContentSize(frame.data, frame.length);
    }
    uint64_t base = UINT64_C(1) << (WINDOW_LOG_MIN + (frame.data[WINDOW_AT] >> 3));
    return base + base / 8 * (frame.data[WINDOW_AT] & 7);
}

/* 0 from the library says that a frame is complete. */
static enum status read_some(struct decompressor *stream, uint8_t *output, size_t capacity,
    size_t *made)
{
    /* The library keeps the buffer of a larger window for the frames that follow. */
    if (stream->is_complete || stream->window_bytes == 0) {
        stream->window_bytes = max_u64(stream->window_bytes, max_u64(window_of(stream->input), 1));
    }
    if (!decompressor_may_keep(stream, min_u64(stream->window_bytes, stream->made_bytes))) {
        return STATUS_LIMIT;
    }
    ZSTD_inBuffer in = {stream->input.data, stream->input.length, 0};
    ZSTD_outBuffer out = {output, capacity, 0};
    size_t wanted = ZSTD_decompressStream(stream->contexts[COMPRESSION_ZSTD], &out, &in);
    if (ZSTD_isError(wanted)) {
        return STATUS_INVALID;
    }
    *made = out.pos;
    decompressor_consume(stream, in.pos);
    stream->is_complete = wanted == 0;
    return STATUS_OK;
}

static void read_free(void *context)
{
    ZSTD_freeDCtx(context);
}

size_t compress_zstd_context_bytes(const void *context)
{
    return ZSTD_sizeof_DCtx(context);
}

const struct compress_format compress_zstd = {
    read_start, read_some, read_free, write_start, write_some, write_finish, write_free,
};
