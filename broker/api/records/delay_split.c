/* Validation has bounded the uncompressed size, so the batch is unpacked in one piece. */
#include "broker/api/records/delay_split.h"

#include <assert.h>
#include <string.h>

#include "protocol/record_delay.h"

static struct block *finish(struct batch_builder *builder, int32_t level, size_t prefix_bytes)
{
    struct buffer bytes = {0};
    assert(builder->header.record_count > 0);
    if (prefix_bytes > 0) {
        memset(buffer_extend(&bytes, prefix_bytes), 0, prefix_bytes);
    }
    batch_builder_finish(builder, level, &bytes);
    struct block *block = block_copy(buffer_view(&bytes));
    buffer_free(&bytes);
    return block;
}

void delay_split(struct batch_check *check)
{
    assert(check->repacked == NULL && check->delayed == NULL);
    struct buffer unpacked = {0};
    struct view bytes;
    enum status status = batch_unpack(check->batch, &check->header, INT32_MAX, &unpacked, &bytes);
    assert(status == STATUS_OK);
    (void)status;
    struct batch_builder ordinary = {.header = check->header};
    ordinary.header.record_count = 0;
    ordinary.header.max_timestamp = -1;
    struct batch_builder delayed = ordinary;
    struct record_iterator records = record_iterator_start(&check->header, bytes);
    struct record record;
    for (int32_t i = 0; record_next(&records, &record) == STATUS_OK; i++) {
        const struct record_delay delay = record_delay_of(&record);
        struct batch_builder *part =
            record_delay_waits(&delay, check->now_ms) ? &delayed : &ordinary;
        batch_builder_add_body(part, i, record.timestamp, record.body);
    }
    buffer_free(&unpacked);

    const struct topic_settings *settings = check->settings;
    if (settings->compression != TOPIC_COMPRESSION_PRODUCER) {
        ordinary.header.attributes =
            (int16_t)((check->header.attributes & ~BATCH_COMPRESSION_MASK) | settings->compression);
    }
    ordinary.header.last_offset_delta = check->header.last_offset_delta;
    delayed.header.last_offset_delta = check->header.last_offset_delta;
    delayed.header.max_timestamp = check->now_ms;
    check->repacked =
        finish(&ordinary, topic_settings_compression_level(settings), check->prefix_bytes);
    check->delayed = finish(&delayed, COMPRESS_LEVEL_DEFAULT, 0);
    check->header = ordinary.header;
}
