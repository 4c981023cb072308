/* The four compressions of record batches: as streams, and for whole buffers with a bound on the
 * output.
 *
 * Unpacking reads every framing that clients write: gzip with several members, snappy in the
 * frame of snappy-java and as one raw block (librdkafka), any LZ4 frame, any zstd frame. Packing
 * writes what the stock Java client writes. What a client sent wrong is a status; nothing is
 * appended then.
 */
#ifndef OTTLA_PROTOCOL_COMPRESS_H
#define OTTLA_PROTOCOL_COMPRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

/* Numbers as in bits 0-2 of a batch's attributes. */
enum compression {
    COMPRESSION_NONE = 0,
    COMPRESSION_GZIP = 1,
    COMPRESSION_SNAPPY = 2,
    COMPRESSION_LZ4 = 3,
    COMPRESSION_ZSTD = 4,
    COMPRESSION_COUNT
};

/* As level: what the compressor does when nobody asks for anything. */
enum { COMPRESS_LEVEL_DEFAULT = INT32_MIN };

/* As level: the default one, with the longest history that Produce accepts in any topic. */
enum { COMPRESS_LEVEL_LONG_HISTORY = INT32_MIN + 1 };

/* The history of a stream is the output that its codec must keep: a whole snappy block, or the part
 * of a zstd window that is filled. The sender chooses it. That of gzip and LZ4 is small. */
enum { DECOMPRESSOR_HISTORY_MAX_BYTES = 128 * 1024 * 1024 };

/* Lowers that max for all streams of the process. */
void decompressor_limit_history(size_t bytes);

/* Appends the packed bytes. Levels are the library's own (gzip 1-9, lz4 1-17, zstd -131072 to 22);
 * others are brought into that range; snappy has none. As in Kafka, lz4 level 9 selects the fast
 * compressor. Cannot fail. */
void compress_pack(enum compression compression, int32_t level, struct view input,
    struct buffer *output);

/* Appends the unpacked bytes, at most `limit_bytes`.
 * STATUS_LIMIT: more would come out. STATUS_TRUNCATED: the input ends too early.
 * STATUS_INVALID: not of this compression, damaged, or no known compression. On failure the buffer
 * is as before. */
MUST_USE enum status compress_unpack(enum compression compression, struct view input,
    size_t limit_bytes, struct buffer *output);

/* A decompression stream. It starts zeroed and can be reused, which keeps the codecs' contexts. */
struct decompressor {
    enum compression compression;
    struct view input;            /* not consumed yet */
    bool is_strict;               /* accept only the LZ4 framing that Kafka's Java client reads */
    size_t max_history_bytes;     /* 0: only the max of the process applies */
    uint64_t made_bytes;          /* the output so far */
    uint64_t window_bytes;        /* zstd: the largest window of the frames so far */
    bool is_complete;             /* the input may end here */
    bool is_framed;               /* snappy: the input has snappy-java's framing */
    bool is_lz4_context_clean;    /* its last read completed a frame */
    struct buffer block;          /* snappy: the current block */
    size_t block_read_bytes;
    void *contexts[COMPRESSION_COUNT];
};

/* Starts a stream. The caller sets is_strict and max_history_bytes before. The input must stay
 * alive while it is read. Errors are those of decompressor_read. */
MUST_USE enum status decompressor_start(struct decompressor *stream, enum compression compression,
    struct view input);

/* Writes up to `capacity` bytes and sets *made, which may be 0 while input is consumed.
 * STATUS_NOT_FOUND: the stream has ended. STATUS_LIMIT: the history exceeds its max; the call may
 * be repeated with a higher one. Other errors are those of compress_unpack. */
MUST_USE enum status decompressor_read(struct decompressor *stream, uint8_t *output,
    size_t capacity, size_t *made);

/* Releases the buffers of an unusually large stream, and keeps the rest for the next one. */
void decompressor_trim(struct decompressor *stream);

/* Releases everything; the struct is zeroed. */
void decompressor_free(struct decompressor *stream);

/* A compression stream. It starts zeroed. */
struct compressor {
    enum compression compression;
    bool is_long;                 /* LZ4: it writes blocks of 4 MiB */
    void *context;
};

#define COMPRESS_SIZE_UNKNOWN UINT64_MAX

/* Starts a stream that will get exactly `total_bytes`, or COMPRESS_SIZE_UNKNOWN. Levels are those
 * of compress_pack. All three functions append to `output`. */
void compressor_start(struct compressor *stream, enum compression compression, int32_t level,
    uint64_t total_bytes, struct buffer *output);
void compressor_write(struct compressor *stream, struct view input, struct buffer *output);
void compressor_finish(struct compressor *stream, struct buffer *output);

/* Releases a stream, finished or not; the struct is zeroed. */
void compressor_free(struct compressor *stream);

#endif
