/* Encoding and decoding of references to placed batches. */
#include "broker/replica/bypass/run_record.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/replica/core/partition.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"

enum { HEAD_BYTES = GROUP_PAYLOAD_PREFIX + BATCH_HEADER_BYTES, HEADERLESS_BYTES = HEAD_BYTES + 16 };
enum { PARTITION_MASK = 0xffffff };

uint32_t run_header_crc(const uint8_t *batch)
{
    return crc32c((struct view){batch, BATCH_HEADER_BYTES});
}

void run_reference_store(const struct run_reference *reference, uint8_t *bytes)
{
    assert(reference->partition >= 0 && reference->partition <= PARTITION_MASK);
    assert(reference->location.position + reference->length <= INT32_MAX);
    store_be32(bytes, (uint32_t)reference->partition);
    store_be64(bytes + 4, (uint64_t)reference->location.segment);
    store_be32(bytes + 12, (uint32_t)reference->location.position);
    store_be32(bytes + 16, (uint32_t)reference->length);
    store_be32(bytes + 20, reference->header_crc);
}

bool run_reference_load(const struct journal_record *record, struct run_reference *reference)
{
    const uint8_t *bytes = record->payload.data;
    if (record->tag == RUN_TAG_HEADERLESS && record->payload.length == HEADERLESS_BYTES) {
        const uint8_t *header = bytes + GROUP_PAYLOAD_PREFIX;
        *reference = (struct run_reference){
            .location = {(int64_t)load_be64(bytes + HEAD_BYTES), load_be64(bytes + HEAD_BYTES + 8)},
            .length = load_be32(header + offsetof(struct batch_layout, batch_length)) +
                      offsetof(struct batch_layout, leader_epoch),
            .header_crc = run_header_crc(header)};
    } else if (run_record_is_list(record) && record->payload.length == RUN_REFERENCE_BYTES) {
        *reference = (struct run_reference){
            .location = {(int64_t)load_be64(bytes + 4), load_be32(bytes + 12)},
            .length = load_be32(bytes + 16),
            .header_crc = load_be32(bytes + 20)};
    } else {
        return false;
    }
    reference->partition = (int32_t)(load_be32(bytes) & PARTITION_MASK);
    return reference->location.segment >= 0 && reference->location.position <= INT32_MAX &&
           reference->length >= BATCH_HEADER_BYTES && reference->length <= JOURNAL_PAYLOAD_MAX;
}

enum status run_reference_read(const struct journal_record *record,
                               const struct log_identity *identity, struct slice *payload)
{
    struct run_reference reference;
    if (!run_reference_load(record, &reference)) {
        return STATUS_CORRUPT;
    }
    assert(identity->partition == reference.partition);
    size_t known_bytes = record->tag == RUN_TAG_HEADERLESS ? BATCH_HEADER_BYTES : 0;
    struct block *block = block_new(GROUP_PAYLOAD_PREFIX + reference.length);
    uint8_t *batch = block->bytes + GROUP_PAYLOAD_PREFIX;
    store_be32(block->bytes, (uint32_t)reference.partition | (uint32_t)PAYLOAD_BATCH << 24);
    memcpy(batch, record->payload.data + GROUP_PAYLOAD_PREFIX, known_bytes);
    enum status status =
        log_place_read(identity, reference.location, known_bytes, batch, reference.length);
    if (status != STATUS_OK || run_header_crc(batch) != reference.header_crc) {
        block_unref(block);
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    *payload = slice_of(block, 0, block->capacity);
    return STATUS_OK;
}

bool run_record_is_list(const struct journal_record *record)
{
    return record->kind == JOURNAL_ENTRY &&
           (record->tag == RUN_TAG_UNSEALED || record->tag == RUN_TAG_SEALED);
}

bool run_record_count(const struct journal_record *record, size_t *count)
{
    assert(run_record_is_list(record));
    *count = record->payload.length / RUN_REFERENCE_BYTES;
    return record->payload.length % RUN_REFERENCE_BYTES == 0 && *count <= record->index;
}

struct journal_record run_record_entry(const struct journal_record *record, size_t number)
{
    size_t count = record->payload.length / RUN_REFERENCE_BYTES;
    assert(number < count && count <= record->index);
    struct journal_record entry = *record;
    entry.index -= count - 1 - number;
    entry.payload.data += number * RUN_REFERENCE_BYTES;
    entry.payload.length = RUN_REFERENCE_BYTES;
    return entry;
}
