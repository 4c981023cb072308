/* Records are parsed and hashed a group at a time before the map is consulted, which hides the
 * cache misses of a large map.
 *
 * Memory does not grow with a batch's uncompressed size. A large record is hashed in pieces, and
 * survivors that do not fit the buffer are compressed in a second pass over the batch. */
#include "storage/compaction/batch_filter.h"

#include <assert.h>

#include "base/min_max.h"
#include "protocol/varint.h"

enum {
    GROUP_RECORDS = 32,
    LARGE_RECORD_BYTES = 1024 * 1024,
    SURVIVORS_MAX_BYTES = 4 * 1024 * 1024,
    COMPRESS_STEP_BYTES = 64 * 1024,
    MAX_GROWTH = 32, /* of a batch that is compressed again; more than snappy can shrink one */
};

struct parsed_record {
    struct view bytes; /* null for a large record */
    size_t size_bytes;
    struct key_hash hash;
    int64_t offset;
    int64_t timestamp;
    bool has_key;
    bool is_tombstone;
};

struct parser {
    struct batch_filter *filter;
    enum status status;    /* STATUS_NOT_FOUND after the last record */
    size_t key_left_bytes; /* of a large record */
    size_t count;
    struct parsed_record records[GROUP_RECORDS];
};

static void parser_start(struct parser *parser, struct batch_filter *filter, struct view batch,
                         const struct batch_header *header)
{
    assert(!batch_has(header, BATCH_CONTROL));
    parser->filter = filter;
    parser->status = STATUS_OK;
    filter->cursor.max_record_bytes = LARGE_RECORD_BYTES;
    record_cursor_start(&filter->cursor, batch, header);
}

/* The result of a pass over a batch, from the cursor's last status. */
static enum status end_pass(struct batch_filter *filter, enum status status)
{
    filter->unpacked_bytes += filter->cursor.total_bytes;
    return status == STATUS_NOT_FOUND     ? STATUS_OK
           : status == STATUS_UNSUPPORTED ? STATUS_LIMIT
                                          : STATUS_CORRUPT;
}

static inline void parse(const struct batch_filter *filter, const struct record *record,
                         struct parsed_record *parsed)
{
    parsed->bytes = filter->cursor.encoded;
    parsed->size_bytes = parsed->bytes.length;
    parsed->offset = record->offset;
    parsed->timestamp = record->timestamp;
    parsed->has_key = record->key.data != NULL;
    parsed->is_tombstone = record->value.data == NULL;
    parsed->hash =
        parsed->has_key ? offset_map_hash(filter->map, record->key) : (struct key_hash){0};
}

/* False if the large record ends too early, or after an error. */
static bool peek(struct parser *parser, struct view *bytes)
{
    if (parser->status == STATUS_OK) {
        parser->status = record_cursor_peek(&parser->filter->cursor, bytes);
        parser->status = parser->status == STATUS_NOT_FOUND ? STATUS_CORRUPT : parser->status;
    }
    return parser->status == STATUS_OK;
}

/* Passes a large record up to the bytes of its key or value, and returns their length. */
static int32_t take_length(struct parser *parser, bool is_key)
{
    struct record_cursor *cursor = &parser->filter->cursor;
    struct view bytes;
    struct record unused;
    int32_t length = 0;
    if (!peek(parser, &bytes)) {
        return 0;
    }
    struct view rest = bytes;
    if ((is_key && (varint_take_32(&rest, &length) != STATUS_OK ||
                    record_take_deltas(&cursor->iterator.header, &rest, &unused) != STATUS_OK)) ||
        varint_take_32(&rest, &length) != STATUS_OK || length < -1) {
        parser->status = STATUS_CORRUPT;
    }
    record_cursor_consume(cursor, bytes.length - rest.length);
    return length;
}

static bool next_key_piece(void *context, struct view *piece)
{
    struct parser *parser = context;
    if (parser->key_left_bytes == 0 || !peek(parser, piece)) {
        return false;
    }
    piece->length = min_u64(piece->length, parser->key_left_bytes);
    parser->key_left_bytes -= piece->length;
    record_cursor_consume(&parser->filter->cursor, piece->length);
    return true;
}

static void parse_large(struct parser *parser, const struct record *record,
                        struct parsed_record *parsed)
{
    *parsed = (struct parsed_record){.size_bytes = parser->filter->cursor.large_bytes,
                                     .offset = record->offset,
                                     .timestamp = record->timestamp};
    int32_t key_bytes = take_length(parser, true);
    parsed->has_key = key_bytes >= 0;
    parser->key_left_bytes = parsed->has_key ? (size_t)key_bytes : 0;
    parsed->hash = offset_map_hash_pieces(parser->filter->map, next_key_piece, parser);
    parsed->is_tombstone = take_length(parser, false) < 0;
}

/* Parses the next group of records; false if there is none. Decompression moves the bytes of
 * earlier records, so only the first of a group may need it. */
static bool parser_next(struct parser *parser)
{
    struct record_cursor *cursor = &parser->filter->cursor;
    int64_t no_credit = 0;
    parser->count = 0;
    while (parser->status == STATUS_OK && parser->count < GROUP_RECORDS) {
        struct record record;
        bool is_first = parser->count == 0;
        enum status status = record_cursor_next(cursor, is_first ? NULL : &no_credit, &record);
        if (status == STATUS_OK) {
            parse(parser->filter, &record, &parser->records[parser->count++]);
        } else if (status == STATUS_LIMIT && is_first) {
            parse_large(parser, &record, &parser->records[parser->count++]);
        } else if (status == STATUS_LIMIT) {
            record_cursor_repeat(cursor);
            break;
        } else {
            parser->status = status == STATUS_BUSY ? STATUS_OK : status;
            break;
        }
    }
    return parser->count > 0;
}

enum status batch_filter_index(struct batch_filter *filter, struct view batch,
                               const struct batch_header *header)
{
    struct parser parser;
    parser_start(&parser, filter, batch, header);
    while (parser_next(&parser)) {
        for (size_t i = 0; i < parser.count; i++) {
            const struct parsed_record *record = &parser.records[i];
            bool is_dirty =
                record->offset >= filter->first_dirty_offset && record->offset < filter->end_offset;
            if (is_dirty && record->has_key &&
                !offset_map_put(filter->map, record->hash, record->offset)) {
                filter->end_offset = record->offset;
            }
        }
    }
    return end_pass(filter, parser.status);
}

/* As in Kafka, a record without a key does not survive. */
static inline bool survives(struct batch_filter *filter, const struct parsed_record *record)
{
    if (record->offset >= filter->end_offset) {
        return true;
    }
    if (!record->has_key) {
        return record->offset == filter->newest_offset;
    }
    if (offset_map_get(filter->map, record->hash) > record->offset) {
        return false;
    }
    if (record->is_tombstone && record->offset < filter->purge_below) {
        return false;
    }
    if (record->is_tombstone) { /* the second pass over a batch sees its records again */
        filter->last_tombstone = max_i64(filter->last_tombstone, record->offset);
    }
    return true;
}

/* Sets the size of the survivors, and the header's count and max timestamp if there are any. They
 * are in the buffer if that has their size. */
static enum status collect(struct batch_filter *filter, struct view batch,
                           struct batch_header *header, uint64_t *size_bytes)
{
    struct parser parser;
    int64_t max_timestamp = -1;
    parser_start(&parser, filter, batch, header);
    header->record_count = 0;
    filter->survivors.length = 0;
    filter->verdicts.length = 0;
    while (parser_next(&parser)) {
        for (size_t i = 0; i < parser.count; i++) {
            const struct parsed_record *record = &parser.records[i];
            bool stays = survives(filter, record);
            if (record->bytes.data == NULL) {
                buffer_append(&filter->verdicts, &stays, sizeof stays);
            }
            if (!stays) {
                continue;
            }
            *size_bytes += record->size_bytes;
            if (*size_bytes <= SURVIVORS_MAX_BYTES) {
                buffer_append(&filter->survivors, record->bytes.data, record->bytes.length);
            }
            header->record_count++;
            max_timestamp = max_i64(record->timestamp, max_timestamp);
        }
    }
    header->max_timestamp = header->record_count > 0 ? max_timestamp : header->max_timestamp;
    return end_pass(filter, parser.status);
}

/* The second pass over a batch. */
struct repacking {
    struct batch_filter *filter;
    struct compressor compressor;
    struct buffer *out;
    size_t max_length; /* of `out` */
};

/* False if the output is too large. */
static bool write_bytes(struct repacking *repacking, struct view bytes)
{
    struct buffer *staged = &repacking->filter->survivors;
    buffer_append(staged, bytes.data, bytes.length);
    if (staged->length >= COMPRESS_STEP_BYTES) {
        compressor_write(&repacking->compressor, buffer_view(staged), repacking->out);
        staged->length = 0;
    }
    return repacking->out->length <= repacking->max_length;
}

/* Writes the next record if it survives. Errors are those of the cursor, but STATUS_LIMIT means
 * that the output is too large. */
static enum status write_record(struct repacking *repacking, const bool **verdict)
{
    struct record_cursor *cursor = &repacking->filter->cursor;
    struct record record;
    enum status status = record_cursor_next(cursor, NULL, &record);
    if (status == STATUS_OK) {
        struct parsed_record parsed;
        parse(repacking->filter, &record, &parsed);
        bool stays = survives(repacking->filter, &parsed);
        return !stays || write_bytes(repacking, parsed.bytes) ? STATUS_OK : STATUS_LIMIT;
    }
    if (status != STATUS_LIMIT) {
        return status;
    }
    bool stays = *(*verdict)++;
    struct view piece;
    while ((status = record_cursor_peek(cursor, &piece)) == STATUS_OK) {
        if (stays && !write_bytes(repacking, piece)) {
            return STATUS_LIMIT;
        }
        record_cursor_consume(cursor, piece.length);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Compresses survivors that did not fit the buffer. If the batch has shrunk them very much, it may
 * have used a longer history than the default, without which they could grow to their full size. */
static enum status repack(struct batch_filter *filter, struct view batch,
                          const struct batch_header *original, uint64_t size_bytes,
                          struct buffer *out)
{
    uint64_t max_bytes =
        min_u64(SURVIVORS_MAX_BYTES + (uint64_t)batch.length * MAX_GROWTH, INT32_MAX / 2);
    struct repacking repacking = {filter, .out = out, .max_length = out->length + max_bytes};
    const bool *verdict = (const bool *)filter->verdicts.data;
    enum status status;
    compressor_start(&repacking.compressor, batch_compression(original),
                     size_bytes > max_bytes ? COMPRESS_LEVEL_LONG_HISTORY : COMPRESS_LEVEL_DEFAULT,
                     size_bytes, out);
    record_cursor_start(&filter->cursor, batch, original);
    filter->survivors.length = 0;
    do {
        status = write_record(&repacking, &verdict);
    } while (status == STATUS_OK);
    if (status == STATUS_NOT_FOUND) {
        compressor_write(&repacking.compressor, buffer_view(&filter->survivors), out);
        compressor_finish(&repacking.compressor, out);
    }
    compressor_free(&repacking.compressor);
    return status == STATUS_LIMIT ? status : end_pass(filter, status);
}

enum status batch_filter_copy(struct batch_filter *filter, struct view batch,
                              struct batch_header *header, bool is_aborted, bool must_stay,
                              struct buffer *out)
{
    assert(header->base_offset < filter->end_offset);
    assert(filter->purge_below <= filter->first_dirty_offset);
    if (batch_has(header, BATCH_CONTROL)) {
        if (must_stay || header->base_offset >= filter->purge_below) {
            filter->last_tombstone = header->base_offset;
            buffer_append(out, batch.data, batch.length);
        }
        return STATUS_OK;
    }
    const struct batch_header original = *header;
    uint64_t size_bytes = 0;
    enum status status = STATUS_OK;
    if (is_aborted) {
        header->record_count = 0;
    } else {
        status = collect(filter, batch, header, &size_bytes);
    }
    if (status != STATUS_OK || (header->record_count == 0 && !must_stay)) {
        return status;
    }
    assert(header->record_count <= original.record_count);
    size_t start = out->length;
    header->attributes &= ~BATCH_TRANSACTIONAL;
    if (header->record_count == 0) {
        header->attributes &= ~BATCH_COMPRESSION_MASK;
        buffer_extend(out, BATCH_HEADER_BYTES);
    } else if (header->record_count == original.record_count) {
        buffer_append(out, batch.data, batch.length);
    } else if (size_bytes == filter->survivors.length) {
        buffer_extend(out, BATCH_HEADER_BYTES);
        compress_pack(batch_compression(header), COMPRESS_LEVEL_DEFAULT,
                      buffer_view(&filter->survivors), out);
    } else {
        buffer_extend(out, BATCH_HEADER_BYTES);
        status = repack(filter, batch, &original, size_bytes, out);
    }
    batch_seal(out->data + start, out->length - start, header);
    return status;
}

void batch_filter_free(struct batch_filter *filter)
{
    offset_map_free(filter->map);
    filter->map = NULL;
    record_cursor_free(&filter->cursor);
    buffer_free(&filter->verdicts);
    buffer_free(&filter->survivors);
}
