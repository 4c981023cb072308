/* In its envelope: the segment's id, the number of chunks, the chunks, and .txnindex entries. */
#include "storage/remote/chunk_index.h"

#include <assert.h>

#include "base/bytes.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"
#include "storage/log_aborted.h"
#include "storage/log_index.h"
#include "storage/remote/layout.h"

enum { ID_AT = 2, COUNT_AT = 10, CHUNKS_AT = 14, ENTRY_BYTES = 28, CRC_BYTES = 4 };

static void end_chunk(struct chunk *chunk, struct view batches, struct remote_segment *segment,
                      struct buffer *index)
{
    assert(chunk->length > 0);
    buffer_append_be64(index, (uint64_t)chunk->end_offset);
    buffer_append_be64(index, (uint64_t)chunk->max_timestamp);
    buffer_append_be32(index, chunk->position);
    buffer_append_be32(index, chunk->length);
    buffer_append_be32(index, crc32c(view_slice(batches, chunk->position, chunk->length)));
    store_be32(index->data + COUNT_AT, load_be32(index->data + COUNT_AT) + 1);
    if (chunk->max_timestamp > segment->max_timestamp) {
        segment->max_timestamp = chunk->max_timestamp;
    }
    segment->end_offset = chunk->end_offset;
    *chunk = (struct chunk){chunk->end_offset, -1, chunk->position + chunk->length};
}

static bool follows(const struct batch_header *header, int64_t end_offset)
{
    return header->base_offset >= end_offset && header->last_offset_delta >= 0 &&
           header->base_offset < INT64_MAX - INT32_MAX;
}

enum status chunk_index_build(struct remote_segment *segment, struct view batches,
                              struct view aborted, struct buffer *index)
{
    assert(batches.length > 0 && batches.length <= INT32_MAX);
    assert(aborted.length % LOG_ABORTED_ENTRY_BYTES == 0);
    struct chunk chunk = {.max_timestamp = -1};
    envelope_begin(index);
    buffer_append_be64(index, segment->id);
    buffer_append_be32(index, 0);
    segment->max_timestamp = -1;
    segment->size_bytes = (uint32_t)batches.length;
    for (struct view rest = batches; rest.length > 0;) {
        struct view batch;
        struct batch_header header;
        if (batch_next(&rest, &batch, &header) != STATUS_OK ||
            batch_validate(batch, &header) != STATUS_OK || !follows(&header, chunk.end_offset)) {
            return STATUS_CORRUPT;
        }
        if (batch.data == batches.data) {
            segment->base_offset = header.base_offset;
            segment->leader_epoch = header.leader_epoch;
        } else if (chunk.length + batch.length > CHUNK_BYTES) {
            end_chunk(&chunk, batches, segment, index);
        }
        chunk.length += (uint32_t)batch.length;
        chunk.end_offset = batch_last_offset(&header) + 1;
        if (header.record_count > 0 && header.max_timestamp > chunk.max_timestamp) {
            chunk.max_timestamp = header.max_timestamp;
        }
    }
    end_chunk(&chunk, batches, segment, index);
    buffer_append(index, aborted.data, aborted.length);
    envelope_end(index);
    return STATUS_OK;
}

uint32_t chunk_index_count(struct view index)
{
    assert(index.length >= CHUNKS_AT + CRC_BYTES);
    return load_be32(index.data + COUNT_AT);
}

struct chunk chunk_index_at(struct view index, uint32_t number)
{
    assert(number < chunk_index_count(index));
    const uint8_t *at = index.data + CHUNKS_AT + (size_t)number * ENTRY_BYTES;
    return (struct chunk){(int64_t)load_be64(at), (int64_t)load_be64(at + 8), load_be32(at + 16),
                          load_be32(at + 20), load_be32(at + 24)};
}

static struct view aborted_of(struct view index)
{
    size_t from = CHUNKS_AT + (size_t)chunk_index_count(index) * ENTRY_BYTES;
    return view_slice(index, from, index.length - CRC_BYTES - from);
}

static bool holds_its_chunks(struct view index)
{
    return index.length >= CHUNKS_AT + CRC_BYTES &&
           chunk_index_count(index) <= (index.length - CHUNKS_AT - CRC_BYTES) / ENTRY_BYTES;
}

enum status chunk_index_check(struct view index, const struct remote_segment *segment)
{
    struct view body = index;
    enum status status = envelope_open(&body);
    if (status != STATUS_OK) {
        return status;
    }
    if (!holds_its_chunks(index) || load_be64(index.data + ID_AT) != segment->id) {
        return STATUS_CORRUPT;
    }
    struct view aborted = aborted_of(index);
    bool is_valid = aborted.length % LOG_ABORTED_ENTRY_BYTES == 0;
    uint64_t position = 0;
    int64_t offset = segment->base_offset;
    for (uint32_t i = 0; i < chunk_index_count(index) && is_valid; i++) {
        struct chunk chunk = chunk_index_at(index, i);
        is_valid = chunk.position == position && chunk.length > 0 && chunk.end_offset > offset;
        position += chunk.length;
        offset = chunk.end_offset;
    }
    for (size_t at = 0; at < aborted.length && is_valid; at += LOG_ABORTED_ENTRY_BYTES) {
        struct aborted_txn txn;
        is_valid = aborted_txn_decode(aborted.data + at, &txn);
    }
    is_valid = is_valid && position == segment->size_bytes && offset == segment->end_offset;
    return is_valid ? STATUS_OK : STATUS_CORRUPT;
}

enum status chunk_index_describe(struct view index, struct remote_segment *segment)
{
    if (!holds_its_chunks(index)) {
        return STATUS_CORRUPT;
    }
    segment->max_timestamp = -1;
    segment->size_bytes = 0;
    for (uint32_t i = 0; i < chunk_index_count(index); i++) {
        struct chunk chunk = chunk_index_at(index, i);
        segment->end_offset = chunk.end_offset;
        segment->size_bytes += chunk.length;
        if (chunk.max_timestamp > segment->max_timestamp) {
            segment->max_timestamp = chunk.max_timestamp;
        }
    }
    return segment->size_bytes > 0 && segment->size_bytes <= INT32_MAX &&
                   segment->end_offset < INT64_MAX / 2
               ? chunk_index_check(index, segment)
               : STATUS_CORRUPT;
}

uint32_t chunk_index_find(struct view index, int64_t offset)
{
    uint32_t number = 0;
    while (chunk_index_at(index, number).end_offset <= offset) {
        number++;
    }
    return number;
}

void chunk_index_aborted(struct view index, int64_t from, int64_t to,
                         void (*each)(void *context, int64_t producer_id, int64_t first_offset),
                         void *context)
{
    struct view aborted = aborted_of(index);
    for (size_t at = 0; at < aborted.length; at += LOG_ABORTED_ENTRY_BYTES) {
        struct aborted_txn txn;
        bool is_valid = aborted_txn_decode(aborted.data + at, &txn);
        assert(is_valid);
        if (txn.last_offset >= from && txn.first_offset < to) {
            each(context, txn.producer_id, txn.first_offset);
        }
    }
}

enum status chunk_check(const struct chunk *chunk, struct view bytes, const char *name,
                        struct store_error *error)
{
    assert(bytes.length == chunk->length);
    bool is_valid = crc32c(bytes) == chunk->crc;
    int64_t offset = 0;
    while (is_valid && bytes.length > 0) {
        struct view batch;
        struct batch_header header;
        is_valid = batch_next(&bytes, &batch, &header) == STATUS_OK && follows(&header, offset);
        offset = is_valid ? batch_last_offset(&header) + 1 : offset;
    }
    return is_valid && offset == chunk->end_offset
               ? STATUS_OK
               : store_fail(error, STATUS_CORRUPT, "%s is corrupt in the %u bytes from position %u",
                            name, chunk->length, chunk->position);
}
