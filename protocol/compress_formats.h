/* The interface between compress.c and the codecs. For the compress*.c files alone. */
#ifndef OTTLA_PROTOCOL_COMPRESS_FORMATS_H
#define OTTLA_PROTOCOL_COMPRESS_FORMATS_H

#include "protocol/compress.h"

/* The functions of one codec; compress.h describes what they do. */
struct compress_format {
    enum status (*read_start)(struct decompressor *stream);
    /* Not called when the input is consumed and stream->is_complete is set. */
    enum status (*read)(struct decompressor *stream, uint8_t *output, size_t capacity,
        size_t *made);
    void (*read_free)(void *context);
    void (*write_start)(struct compressor *stream, int32_t level, uint64_t total_bytes,
        struct buffer *output);
    void (*write)(struct compressor *stream, struct view input, struct buffer *output);
    void (*write_finish)(struct compressor *stream, struct buffer *output);
    void (*write_free)(void *context);
};

extern const struct compress_format compress_gzip;
extern const struct compress_format compress_snappy;
extern const struct compress_format compress_lz4;
extern const struct compress_format compress_zstd;

/* The memory that a zstd decompression context holds, its window included. */
size_t compress_zstd_context_bytes(const void *context);

/* Whether the stream may keep that much history. */
bool decompressor_may_keep(const struct decompressor *stream, uint64_t bytes);

/* Marks the first `bytes` of the stream's input as consumed. */
static inline void decompressor_consume(struct decompressor *stream, size_t bytes)
{
    stream->input = view_slice(stream->input, bytes, stream->input.length - bytes);
}

#endif
