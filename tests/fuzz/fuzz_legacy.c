/* The converters of magic 0 and 1. The input is a message set or a batch; its checksums are
 * corrected first. Whatever one converter accepts, the other must accept, with as many records. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/legacy/down_conversion.h"
#include "protocol/legacy/up_conversion.h"

enum { CREDIT = 16 << 20, LIMIT_BYTES = 1 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum status convert_up(struct view set, size_t max_bytes, struct buffer *batch,
                              struct batch_header *header)
{
    const struct up_conversion_options options = {
        .compression = COMPRESSION_COUNT, .level = COMPRESS_LEVEL_DEFAULT, .max_bytes = max_bytes};
    struct up_conversion *up = up_conversion_new(set, &options);
    int64_t credit = CREDIT;
    struct view output;
    enum status status = up_conversion_run(up, &credit, &output, header);
    if (status == STATUS_OK) {
        assert(output.length <= max_bytes);
        buffer_append(batch, output.data, output.length);
        enum status checked = batch_validate(buffer_view(batch), header);
        assert(checked == STATUS_OK && batch_produced_error(header) == 0);
    }
    up_conversion_free(up);
    return status;
}

static void check_batch(struct view batch, const struct batch_header *header, int8_t magic,
                        bool is_valid)
{
    const struct down_conversion_options options = {.magic = magic, .max_bytes = LIMIT_BYTES};
    struct down_conversion down = {0};
    struct buffer set = {0};
    struct buffer again = {0};
    struct batch_header result;
    int64_t credit = CREDIT;
    enum status status = down_conversion_start(&down, batch, header, &options, &set);
    status = status == STATUS_OK ? down_conversion_run(&down, &credit) : status;
    assert(!is_valid || status == STATUS_OK || status == STATUS_BUSY);
    if (status == STATUS_OK && set.length > 0) {
        status = convert_up(buffer_view(&set), INT32_MAX, &again, &result);
        assert(status == STATUS_OK || status == STATUS_BUSY);
        assert(status != STATUS_OK || !is_valid || down.is_cut ||
               result.record_count == header->record_count);
    }
    down_conversion_free(&down);
    buffer_free(&set);
    buffer_free(&again);
}

static void correct_checksums(uint8_t *set, size_t size)
{
    while (size > MESSAGE_MAGIC_AT) {
        size_t length = (size_t)load_be32(set + MESSAGE_SIZE_AT) + MESSAGE_CRC_AT;
        if (length > size || length < MESSAGE_MAGIC_AT) {
            return;
        }
        struct view checked = {set + MESSAGE_MAGIC_AT, length - MESSAGE_MAGIC_AT};
        store_be32(set + MESSAGE_CRC_AT, message_crc(0, checked));
        set += length;
        size -= length;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *copy = memory_new(size);
    struct view input = {copy, size};
    struct buffer batch = {0};
    struct batch_header header;
    memcpy(copy, data, size);
    if (is_message_set(input)) {
        correct_checksums(copy, size);
        if (convert_up(input, LIMIT_BYTES, &batch, &header) == STATUS_OK) {
            check_batch(buffer_view(&batch), &header, (int8_t)(size % 2), true);
        }
    } else if (batch_read_header(input, &header) == STATUS_OK) {
        batch_seal(copy, size, &header);
        if (batch_validate(input, &header) == STATUS_OK) {
            check_batch(input, &header, (int8_t)(size % 2), false);
        }
    }
    buffer_free(&batch);
    free(copy);
    return 0;
}
