/* The records of a source's Fetch response: whatever is taken must be fit for an import. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/legacy/stored_messages.h"
#include "features/mirror/copy/batches.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take(const uint8_t *data, size_t size, bool repairs_checksums, struct log_tip *tip)
{
    uint8_t *records = memcpy(memory_new(size), data, size);
    struct view rest = {records, size};
    struct view batch;
    struct batch_header header;
    while (repairs_checksums && batch_next(&rest, &batch, &header) == STATUS_OK) {
        batch_seal(records + (batch.data - records), batch.length, &header);
    }
    int64_t end = tip->next_offset;
    enum batches_fault fault = batches_take(records, size, tip, &rest);
    assert(fault == BATCHES_VALID || rest.length == 0);
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        enum status status = batch_validate(batch, &header);
        assert(status == STATUS_OK && header.base_offset >= end);
        assert(header.producer_id < 0 || header.producer_id >= MIRROR_PRODUCER_ID_BASE);
        end = batch_last_offset(&header) + 1;
    }
    assert(rest.length == 0 && end == tip->next_offset);
    free(records);
}

/* The input as one message of magic 0 or 1, with its size and checksum repaired. */
static void convert(const uint8_t *data, size_t size)
{
    uint8_t *message = memcpy(memory_new(size), data, size);
    struct buffer batches = {0};
    message[MESSAGE_MAGIC_AT] &= 1;
    store_be32(message + MESSAGE_SIZE_AT, (uint32_t)size - MESSAGE_CRC_AT);
    store_be32(message + MESSAGE_CRC_AT,
               message_crc(0, (struct view){message + MESSAGE_MAGIC_AT, size - MESSAGE_MAGIC_AT}));
    if (batches_convert((struct view){message, size}, &batches) == BATCHES_VALID) {
        assert(batches.length > 0);
        take(batches.data, batches.length, false, &(struct log_tip){0});
    }
    buffer_free(&batches);
    free(message);
}

/* The input as the due time and the body of a delayed record. */
static void stage(const uint8_t *data, size_t size)
{
    const struct read_delayed_response_record record = {
        (int64_t)load_be64(data), 0, {data + sizeof(int64_t), size - sizeof(int64_t)}};
    struct buffer batch = {0};
    struct batch_header header;
    if (batches_add_delayed(&record, 0, &batch)) {
        enum status status = batch_validate(buffer_view(&batch), &header);
        assert(status == STATUS_OK && header.max_timestamp >= 0 &&
               header.max_timestamp <= record.due_ms);
    }
    buffer_free(&batch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > MESSAGE_MAGIC_AT) {
        convert(data, size);
        stage(data, size);
    }
    struct log_tip tip = {0};
    take(data, size, false, &tip);
    take(data, size, true, &tip);
    take(data, size, true, &tip);
    return 0;
}
