/* A state machine over the fields of a record. Each state parses a few varints, for which the
 * window is refilled first, and then skips the bytes that the last of them announces. */
#include "protocol/record_stream.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "protocol/varint.h"

enum field { FIELD_HEAD, FIELD_VALUE, FIELD_HEADER_COUNT, FIELD_HEADER_KEY, FIELD_HEADER_VALUE };

enum {
    /* The longest state: length, attributes, timestamp delta, offset delta and key length;
     * and the start of the key. */
    LOOKAHEAD_BYTES =
        3 * VARINT32_LIMIT_BYTES + 1 + VARINT64_LIMIT_BYTES + RECORD_STREAM_OBSERVED_BYTES,
    REFILL_COST = 64, /* besides its bytes, so that empty blocks are not free */
};

_Static_assert(VARINT32_LIMIT_BYTES + RECORD_DELAY_KEY_MAX_BYTES <= LOOKAHEAD_BYTES &&
                   VARINT32_LIMIT_BYTES + RECORD_DELAY_VALUE_MAX_BYTES <= LOOKAHEAD_BYTES,
               "the window holds a whole key or value of a delay header");

static enum status codec_error(enum status status)
{
    return status == STATUS_OK || status == STATUS_LIMIT ? status : STATUS_CORRUPT;
}

enum status record_stream_start(struct record_stream *stream, struct view batch,
                                const struct batch_header *header)
{
    assert(batch.length == batch_size_bytes(header));
    struct view body = view_slice(batch, BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES);
    stream->header = *header;
    stream->records_left = header->record_count;
    stream->field = FIELD_HEAD;
    stream->skip_bytes = 0;
    stream->record.delay = (struct record_delay){0};
    stream->record_left_bytes = 0;
    stream->is_drained = batch_compression(header) == COMPRESSION_NONE;
    stream->window = stream->is_drained ? body : VIEW_EMPTY;
    stream->total_bytes = stream->window.length;
    if (stream->is_drained) {
        return STATUS_OK;
    }
    if (stream->buffer == NULL) {
        stream->buffer = memory_new(RECORD_STREAM_BUFFER_BYTES);
    }
    return codec_error(decompressor_start(&stream->decompressor, batch_compression(header), body));
}

/* Appends one read of the decompressor to the window. */
static enum status refill(struct record_stream *stream, int64_t *credit)
{
    size_t kept = stream->window.length;
    size_t made = 0;
    assert(!stream->is_drained && kept < LOOKAHEAD_BYTES);
    memmove(stream->buffer, stream->window.data, kept);
    enum status status = decompressor_read(&stream->decompressor, stream->buffer + kept,
                                           RECORD_STREAM_BUFFER_BYTES - kept, &made);
    stream->window = (struct view){stream->buffer, kept + made};
    stream->total_bytes += made;
    stream->is_drained = status == STATUS_NOT_FOUND;
    *credit -= (int64_t)made + REFILL_COST;
    return stream->is_drained ? STATUS_OK : codec_error(status);
}

static void advance(struct view *bytes, size_t count)
{
    assert(count <= bytes->length);
    *bytes = (struct view){bytes->data + count, bytes->length - count};
}

/* Skips the bytes that the last state announced, and fills the window for the next one. */
static enum status prepare(struct record_stream *stream, int64_t *credit)
{
    for (;;) {
        size_t have = stream->window.length;
        size_t skipped = stream->skip_bytes < have ? stream->skip_bytes : have;
        advance(&stream->window, skipped);
        stream->skip_bytes -= skipped;
        if (stream->is_drained) {
            return stream->skip_bytes == 0 ? STATUS_OK : STATUS_INVALID;
        }
        if (stream->window.length >= LOOKAHEAD_BYTES) {
            return STATUS_OK;
        }
        enum status status = *credit > 0 ? refill(stream, credit) : STATUS_BUSY;
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* Everything from the attributes to the offset delta. */
static bool take_deltas(struct record_stream *stream, struct view *from)
{
    int64_t timestamp_delta = 0;
    if (from->length == 0) {
        return false;
    }
    advance(from, 1); /* attributes: none are defined */
    if (varint_take_64(from, &timestamp_delta) != STATUS_OK ||
        varint_take_32(from, &stream->record.offset_delta) != STATUS_OK) {
        return false;
    }
    const struct batch_header *header = &stream->header;
    stream->record.timestamp =
        batch_has(header, BATCH_LOG_APPEND_TIME)
            ? header->max_timestamp
            : (int64_t)((uint64_t)header->base_timestamp + (uint64_t)timestamp_delta);
    return true;
}

static bool begin_record(struct record_stream *stream)
{
    int32_t *size = &stream->record.size_bytes;
    assert(stream->records_left > 0 && stream->record_left_bytes == 0);
    stream->records_left--;
    if (varint_take_32(&stream->window, size) != STATUS_OK || *size < 0) {
        return false;
    }
    stream->record_left_bytes = (size_t)*size;
    return true;
}

/* The field's bytes start the window. One that does not fit it is too long for a delay header. */
static void read_delay(struct record_stream *stream, enum field field)
{
    bool fits = stream->skip_bytes <= stream->window.length;
    struct view bytes = fits ? view_slice(stream->window, 0, stream->skip_bytes) : VIEW_NULL;
    if (field == FIELD_HEAD) {
        stream->record.delay = (struct record_delay){0};
    } else if (field == FIELD_HEADER_KEY) {
        stream->delay_header = delay_header_of(bytes);
    } else if (field == FIELD_HEADER_VALUE && stream->delay_header != DELAY_HEADER_NONE) {
        record_delay_add(&stream->record.delay, stream->delay_header, bytes);
    }
}

static void observe(const struct record_stream *stream, enum field field, bool is_null)
{
    static const enum record_part parts[] = {
        RECORD_KEY, RECORD_VALUE, [FIELD_HEADER_KEY] = RECORD_HEADER_KEY, RECORD_HEADER_VALUE};
    size_t length = stream->skip_bytes;
    struct view start = view_slice(stream->window, 0,
                                   length < stream->window.length ? length : stream->window.length);
    assert(field != FIELD_HEADER_COUNT);
    stream->observe(stream->observer, parts[field], is_null ? VIEW_NULL : start, length);
}

/* Parses the current state and moves to the next. False if the record is malformed. */
static bool parse_field(struct record_stream *stream)
{
    enum field field = (enum field)stream->field;
    if (field == FIELD_HEAD && !begin_record(stream)) {
        return false;
    }
    size_t before = stream->window.length;
    int32_t number = 0;
    bool is_nullable = field != FIELD_HEADER_COUNT && field != FIELD_HEADER_KEY;
    if ((field == FIELD_HEAD && !take_deltas(stream, &stream->window)) ||
        varint_take_32(&stream->window, &number) != STATUS_OK || number < (is_nullable ? -1 : 0)) {
        return false;
    }
    stream->skip_bytes = field != FIELD_HEADER_COUNT && number > 0 ? (size_t)number : 0;
    size_t used = before - stream->window.length + stream->skip_bytes;
    if (used > stream->record_left_bytes) {
        return false;
    }
    stream->record_left_bytes -= used;
    if (stream->observe != NULL && field != FIELD_HEADER_COUNT) {
        observe(stream, field, number < 0);
    }
    if (stream->reads_delays) {
        read_delay(stream, field);
    }
    if (field == FIELD_HEAD) {
        stream->record.has_key = number >= 0;
    } else if (field == FIELD_HEADER_COUNT) {
        stream->record.header_count = number;
    }
    if (field != FIELD_HEADER_COUNT && field != FIELD_HEADER_VALUE) {
        stream->field++;
        return true;
    }
    stream->headers_left = field == FIELD_HEADER_COUNT ? number : stream->headers_left - 1;
    stream->field = stream->headers_left > 0 ? FIELD_HEADER_KEY : FIELD_HEAD;
    return stream->headers_left > 0 || stream->record_left_bytes == 0;
}

enum status record_stream_next(struct record_stream *stream, int64_t *credit,
                               struct record_summary *record)
{
    do {
        enum status status = prepare(stream, credit);
        if (status != STATUS_OK) {
            return status;
        }
        if (stream->field == FIELD_HEAD && stream->records_left == 0) {
            return stream->window.length == 0 ? STATUS_NOT_FOUND : STATUS_INVALID;
        }
        if (!parse_field(stream)) {
            return STATUS_INVALID;
        }
    } while (stream->field != FIELD_HEAD);
    *record = stream->record;
    return STATUS_OK;
}

enum status record_stream_bytes(struct record_stream *stream, struct view *bytes)
{
    int64_t unused = 0;
    if (stream->window.length == 0 && stream->is_drained) {
        return STATUS_NOT_FOUND;
    }
    enum status status = stream->window.length == 0 ? refill(stream, &unused) : STATUS_OK;
    size_t have = stream->window.length;
    size_t count = have < RECORD_STREAM_BUFFER_BYTES ? have : RECORD_STREAM_BUFFER_BYTES;
    *bytes = (struct view){stream->window.data, count};
    advance(&stream->window, count);
    return status;
}

void record_stream_free(struct record_stream *stream)
{
    decompressor_free(&stream->decompressor);
    free(stream->buffer);
    *stream = (struct record_stream){0};
}
