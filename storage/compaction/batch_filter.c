/* Records are parsed and hashed a group at a time before the map is consulted, which hides the
 * cache misses of a large map. */
#include "storage/compaction/batch_filter.h"

#include <assert.h>

enum { GROUP_RECORDS = 32, MAX_UNPACKED_BYTES = 1024 * 1024 * 1024 };

struct parsed_record {
    struct view bytes;
    struct key_hash hash;
    int64_t offset;
    int64_t timestamp;
    bool has_key;
    bool is_tombstone;
};

struct parser {
    struct record_iterator iterator;
    enum status status; /* STATUS_NOT_FOUND after the last record */
    size_t count;
    struct parsed_record records[GROUP_RECORDS];
};

static void parser_start(struct parser *parser, struct batch_filter *filter, struct view batch,
                         const struct batch_header *header)
{
    struct view records = VIEW_EMPTY;
    assert(!batch_has(header, BATCH_CONTROL));
    parser->status = batch_unpack(batch, header, MAX_UNPACKED_BYTES, &filter->unpacked, &records);
    parser->status = parser->status == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
    parser->iterator = record_iterator_start(header, records);
    filter->unpacked_bytes += filter->unpacked.length;
}

/* Parses the next group of records; false if there is none. */
static bool parser_next(struct parser *parser, const struct offset_map *map)
{
    parser->count = 0;
    while (parser->status == STATUS_OK && parser->count < GROUP_RECORDS) {
        struct view before = parser->iterator.left;
        struct record record;
        parser->status = record_next(&parser->iterator, &record);
        if (parser->status != STATUS_OK) {
            break;
        }
        struct parsed_record *parsed = &parser->records[parser->count++];
        parsed->bytes = (struct view){before.data, before.length - parser->iterator.left.length};
        parsed->offset = record.offset;
        parsed->timestamp = record.timestamp;
        parsed->has_key = record.key.data != NULL;
        parsed->is_tombstone = record.value.data == NULL;
        parsed->hash = parsed->has_key ? offset_map_hash(map, record.key) : (struct key_hash){0};
    }
    return parser->count > 0;
}

enum status batch_filter_index(struct batch_filter *filter, struct view batch,
                               const struct batch_header *header)
{
    struct parser parser;
    parser_start(&parser, filter, batch, header);
    while (parser_next(&parser, filter->map)) {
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
    return parser.status == STATUS_NOT_FOUND ? STATUS_OK : STATUS_CORRUPT;
}

/* As in Kafka, a record without a key does not survive. */
static bool survives(struct batch_filter *filter, const struct parsed_record *record)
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
    filter->last_tombstone = record->is_tombstone ? record->offset : filter->last_tombstone;
    return true;
}

/* Collects the survivors, and sets the header's count and max timestamp if there are any. */
static enum status collect(struct batch_filter *filter, struct view batch,
                           struct batch_header *header)
{
    struct parser parser;
    int64_t max_timestamp = -1;
    parser_start(&parser, filter, batch, header);
    header->record_count = 0;
    while (parser_next(&parser, filter->map)) {
        for (size_t i = 0; i < parser.count; i++) {
            const struct parsed_record *record = &parser.records[i];
            if (survives(filter, record)) {
                buffer_append(&filter->survivors, record->bytes.data, record->bytes.length);
                header->record_count++;
                max_timestamp =
                    record->timestamp > max_timestamp ? record->timestamp : max_timestamp;
            }
        }
    }
    header->max_timestamp = header->record_count > 0 ? max_timestamp : header->max_timestamp;
    return parser.status == STATUS_NOT_FOUND ? STATUS_OK : STATUS_CORRUPT;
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
    int32_t count_before = header->record_count;
    enum status status = STATUS_OK;
    filter->survivors.length = 0;
    if (is_aborted) {
        header->record_count = 0;
    } else {
        status = collect(filter, batch, header);
    }
    if (status != STATUS_OK || (header->record_count == 0 && !must_stay)) {
        return status;
    }
    assert(header->record_count <= count_before);
    size_t start = out->length;
    header->attributes &= ~BATCH_TRANSACTIONAL;
    if (header->record_count == 0) {
        header->attributes &= ~BATCH_COMPRESSION_MASK;
        buffer_extend(out, BATCH_HEADER_BYTES);
    } else if (header->record_count == count_before) {
        buffer_append(out, batch.data, batch.length);
    } else {
        buffer_extend(out, BATCH_HEADER_BYTES);
        compress_pack(batch_compression(header), COMPRESS_LEVEL_DEFAULT,
                      buffer_view(&filter->survivors), out);
    }
    batch_seal(out->data + start, out->length - start, header);
    return STATUS_OK;
}

void batch_filter_free(struct batch_filter *filter)
{
    offset_map_free(filter->map);
    filter->map = NULL;
    buffer_free(&filter->unpacked);
    buffer_free(&filter->survivors);
}
