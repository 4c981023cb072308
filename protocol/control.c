/* The key is version:2 type:2 and the value version:2 coordinator_epoch:4. As in Kafka, a higher
 * version is read as far as these fields go. */
#include "protocol/control.h"

#include <assert.h>

#include "base/bytes.h"
#include "protocol/records.h"

enum { MARKER_KEY_BYTES = 4, MARKER_VALUE_BYTES = 6 };
enum { CONTROL_ABORT = 0, CONTROL_COMMIT = 1 };

void batch_write_marker(struct buffer *out, int64_t producer_id, int16_t epoch,
                        int32_t coordinator_epoch, bool commit, int64_t timestamp_ms)
{
    assert(producer_id >= 0);
    uint8_t key[MARKER_KEY_BYTES] = {0};
    uint8_t value[MARKER_VALUE_BYTES] = {0};
    store_be16(key + 2, commit ? CONTROL_COMMIT : CONTROL_ABORT);
    store_be32(value + 2, (uint32_t)coordinator_epoch);
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.attributes = BATCH_CONTROL | BATCH_TRANSACTIONAL;
    builder.header.producer_id = producer_id;
    builder.header.producer_epoch = epoch;
    batch_builder_add(&builder, timestamp_ms, (struct view){key, sizeof key},
                      (struct view){value, sizeof value}, NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, out);
}

void batch_write_empty(uint8_t *batch, int64_t offset)
{
    assert(offset >= 0);
    struct batch_header header = {.base_offset = offset,
                                  .leader_epoch = -1,
                                  .magic = BATCH_MAGIC,
                                  .base_timestamp = -1,
                                  .max_timestamp = -1,
                                  .producer_id = -1,
                                  .producer_epoch = -1,
                                  .base_sequence = -1};
    batch_seal(batch, BATCH_HEADER_BYTES, &header);
}

enum status batch_read_marker(struct view batch, bool *commit, int32_t *coordinator_epoch)
{
    struct batch_header header;
    if (batch_read_header(batch, &header) != STATUS_OK ||
        batch_size_bytes(&header) != batch.length || !batch_has(&header, BATCH_CONTROL) ||
        !batch_has(&header, BATCH_TRANSACTIONAL) || header.record_count != 1 ||
        batch_compression(&header) != COMPRESSION_NONE) {
        return STATUS_INVALID;
    }
    struct record_iterator iterator = record_iterator_start(
        &header, view_slice(batch, BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES));
    struct record record;
    if (record_next(&iterator, &record) != STATUS_OK || record.key.length < MARKER_KEY_BYTES ||
        record.value.length < MARKER_VALUE_BYTES) {
        return STATUS_INVALID;
    }
    uint16_t type = load_be16(record.key.data + 2);
    if (type != CONTROL_ABORT && type != CONTROL_COMMIT) {
        return STATUS_INVALID;
    }
    *commit = type == CONTROL_COMMIT;
    *coordinator_epoch = (int32_t)load_be32(record.value.data + 2);
    return STATUS_OK;
}
