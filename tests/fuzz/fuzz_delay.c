/* The parsers of delayed delivery. The input is read as the content of a state, of a page, and as
 * the records of a batch, on whose delay headers the two record parsers must agree. */
#include <assert.h>

#include "protocol/record_stream.h"
#include "storage/delay/schedule_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_state(struct view content)
{
    struct schedule_state state = {0};
    struct schedule_state again = {0};
    struct buffer written = {0};
    struct schedule_item item = {.offset = 1000, .next_offset = 1001, .content = content};
    if (schedule_state_read(&item, &state) == STATUS_OK) {
        schedule_state_write(&state, &written);
        item.content = buffer_view(&written);
        enum status status = schedule_state_read(&item, &again);
        assert(status == STATUS_OK && again.run_count == state.run_count);
    }
    schedule_state_free(&state);
    schedule_state_free(&again);
    buffer_free(&written);
}

static void check_page(struct view page)
{
    struct waiting_record record;
    struct waiting_record again;
    while (waiting_record_take(&page, &record) == STATUS_OK) {
        struct buffer written = {0};
        waiting_record_write(&record, &written);
        struct view bytes = buffer_view(&written);
        enum status status = waiting_record_take(&bytes, &again);
        assert(status == STATUS_OK && bytes.length == 0 && view_equal(record.body, again.body));
        assert(delay_key_compare(record.key, again.key) == 0);
        buffer_free(&written);
    }
}

static void check_delay(const struct record *record, const struct record_delay *streamed)
{
    struct record_delay delay = record_delay_of(record);
    assert(delay.is_delayed == streamed->is_delayed);
    assert(delay.is_malformed == streamed->is_malformed);
    if (delay.is_delayed) {
        int64_t due_ms = record_delay_due_ms(&delay, record->timestamp);
        assert(due_ms >= 0 && due_ms == record_delay_due_ms(streamed, record->timestamp));
        assert(record_delay_is_too_long(&delay, record->timestamp) ==
               record_delay_is_too_long(streamed, record->timestamp));
    }
}

static void check_records(struct view records, int32_t count, enum compression compression)
{
    struct batch_builder builder;
    struct buffer batch = {0};
    struct record_stream stream = {.reads_delays = true};
    struct schedule_item item;
    struct record_summary summary;
    struct record record;
    int64_t credit = INT64_MAX;
    batch_builder_start(&builder);
    builder.header.attributes = (int16_t)compression;
    builder.header.record_count = count;
    builder.header.last_offset_delta = count - 1;
    buffer_append(&builder.records, records.data, records.length);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    if (schedule_item_read(buffer_view(&batch), &item) == STATUS_OK) {
        assert(item.next_offset > item.offset && item.content.length > 0);
    }
    struct record_iterator iterator = record_iterator_start(&builder.header, records);
    enum status status = record_stream_start(&stream, buffer_view(&batch), &builder.header);
    while (status == STATUS_OK) {
        status = record_stream_next(&stream, &credit, &summary);
        if (record_next(&iterator, &record) != STATUS_OK) {
            break;
        }
        assert(status == STATUS_OK);
        check_delay(&record, &summary.delay);
    }
    record_stream_free(&stream);
    buffer_free(&batch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    struct view rest = {data + 1, size - 1};
    check_state(rest);
    check_page(rest);
    check_records(rest, 1 + data[0] / 2, data[0] % 2 == 0 ? COMPRESSION_NONE : COMPRESSION_LZ4);
    return 0;
}
