/* Seeded batches go down to messages and up again, in steps of any size. The bytes of the messages
 * are compared with an independent reader in tests/cluster/test_legacy_versions.py. */
#include "protocol/legacy/down_conversion.h"
#include "protocol/legacy/up_conversion.h"

#include <string.h>

#include "tests/unit/runner.h"

enum { SEEDS = 64, RECORDS_MAX = 40, FIELD_MAX_BYTES = 100000, BASE_OFFSET = 1000 };

struct sample {
    uint64_t seed;
    struct record records[RECORDS_MAX];
    int32_t count;
    struct buffer batch;
    struct batch_header header;
};

static uint8_t text[FIELD_MAX_BYTES];

static uint32_t below(uint64_t *seed, uint32_t limit)
{
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(*seed >> 33) % limit;
}

static struct view random_field(uint64_t *seed)
{
    static const uint32_t limits[] = {1, 10, 10, 200, 200, 5000, FIELD_MAX_BYTES};
    uint32_t kind = below(seed, 8);
    return kind == 7 ? VIEW_NULL : (struct view){text, below(seed, limits[kind])};
}

/* A batch with gaps in its offsets, as after compaction. */
static void make_sample(struct sample *sample, int number)
{
    uint64_t *seed = &sample->seed;
    struct batch_builder builder;
    const struct record_header header = {VIEW_LITERAL("dropped"), VIEW_NULL};
    *sample = (struct sample){.seed = (uint64_t)number};
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (uint8_t)below(seed, 4);
    }
    batch_builder_start(&builder);
    builder.header.base_offset = BASE_OFFSET;
    builder.header.attributes = (int16_t)(number % COMPRESSION_ZSTD);
    sample->count = 1 + (int32_t)below(seed, RECORDS_MAX);
    for (int32_t i = 0, delta = 0; i < sample->count; i++, delta++) {
        struct record *record = &sample->records[i];
        delta += (int32_t)below(seed, 3);
        record->offset = BASE_OFFSET + delta;
        record->timestamp = (int64_t)below(seed, 1000) - 1;
        record->key = random_field(seed);
        record->value = random_field(seed);
        batch_builder_add_at(&builder, delta, record->timestamp, record->key, record->value,
                             &header, (int32_t)below(seed, 2));
    }
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &sample->batch);
    sample->header = builder.header;
}

/* Returns whether the batch was cut. */
static bool convert_down(struct sample *sample, const struct down_conversion_options *options,
                         struct buffer *messages)
{
    struct down_conversion down = {0};
    enum status status = down_conversion_start(&down, buffer_view(&sample->batch), &sample->header,
                                               options, messages);
    ck_assert_int_eq(status, STATUS_OK);
    do {
        int64_t credit = 1 + below(&sample->seed, 100000);
        status = down_conversion_run(&down, &credit);
    } while (status == STATUS_BUSY);
    ck_assert_int_eq(status, STATUS_OK);
    bool is_cut = down.is_cut;
    down_conversion_free(&down);
    return is_cut;
}

static enum status convert_up(uint64_t *seed, struct view messages, struct buffer *batch)
{
    const struct up_conversion_options options = {
        .compression = (enum compression)below(seed, COMPRESSION_COUNT + 1),
        .level = COMPRESS_LEVEL_DEFAULT,
        .max_bytes = INT32_MAX};
    struct up_conversion *up = up_conversion_new(messages, &options);
    struct batch_header header;
    struct view output;
    enum status status;
    do {
        int64_t credit = 1 + below(seed, 100000);
        status = up_conversion_run(up, &credit, &output, &header);
    } while (status == STATUS_BUSY);
    if (status == STATUS_OK) {
        buffer_append(batch, output.data, output.length);
    }
    up_conversion_free(up);
    return status;
}

static bool same_field(struct view a, struct view b)
{
    return (a.data == NULL) == (b.data == NULL) && (a.data == NULL || view_equal(a, b));
}

/* The messages must be the sample's records from `first` on. Returns how many there are. */
static int32_t check_messages(struct sample *sample, struct view messages, int32_t first)
{
    struct buffer batch = {0};
    struct buffer scratch = {0};
    struct batch_header header;
    struct view records;
    struct record record;
    bool has_times = messages.data[MESSAGE_MAGIC_AT] == 1;
    ck_assert_int_eq(convert_up(&sample->seed, messages, &batch), STATUS_OK);
    ck_assert_int_eq(batch_validate(buffer_view(&batch), &header), STATUS_OK);
    ck_assert_int_eq(batch_produced_error(&header), 0);
    ck_assert_int_le(first + header.record_count, sample->count);
    ck_assert_int_eq(batch_unpack(buffer_view(&batch), &header, INT32_MAX, &scratch, &records),
                     STATUS_OK);
    struct record_iterator iterator = record_iterator_start(&header, records);
    for (int32_t i = 0; i < header.record_count; i++) {
        const struct record *wanted = &sample->records[first + i];
        ck_assert_int_eq(record_next(&iterator, &record), STATUS_OK);
        ck_assert(same_field(record.key, wanted->key) && same_field(record.value, wanted->value));
        ck_assert_int_eq(record.timestamp, has_times ? wanted->timestamp : -1);
        ck_assert_int_le(record.timestamp, header.max_timestamp);
        ck_assert_int_eq(record.offset, i);
    }
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_NOT_FOUND);
    buffer_free(&batch);
    buffer_free(&scratch);
    return header.record_count;
}

START_TEST(a_reader_with_any_limit_gets_each_record_once)
{
    struct sample sample;
    make_sample(&sample, _i);
    struct down_conversion_options options = {.magic = (int8_t)below(&sample.seed, 2)};
    for (int32_t next = 0; next < sample.count;) {
        struct buffer messages = {0};
        options.max_bytes = below(&sample.seed, 300000);
        bool is_cut = convert_down(&sample, &options, &messages);
        int32_t count = check_messages(&sample, buffer_view(&messages), next);
        if (batch_compression(&sample.header) == COMPRESSION_NONE && count > 1) {
            ck_assert_uint_le(messages.length, options.max_bytes);
        }
        next += count;
        ck_assert_int_eq(is_cut, next < sample.count);
        options.from_offset = sample.records[next - 1].offset + 1;
        buffer_free(&messages);
    }
    buffer_free(&sample.batch);
}
END_TEST

/* Only the offset of a message is outside its checksum. */
START_TEST(a_changed_byte_is_rejected)
{
    struct sample sample;
    struct buffer messages = {0};
    struct buffer batch = {0};
    make_sample(&sample, _i);
    const struct down_conversion_options options = {.magic = (int8_t)below(&sample.seed, 2)};
    (void)convert_down(&sample, &options, &messages); /* one record */
    size_t at = MESSAGE_SIZE_AT + below(&sample.seed, (uint32_t)messages.length - MESSAGE_SIZE_AT);
    messages.data[at] ^= at == MESSAGE_MAGIC_AT ? 1 : (uint8_t)(1 + below(&sample.seed, 255));
    enum status status = convert_up(&sample.seed, buffer_view(&messages), &batch);
    ck_assert(status == STATUS_CORRUPT || status == STATUS_INVALID);
    buffer_free(&messages);
    buffer_free(&sample.batch);
}
END_TEST

START_TEST(a_step_of_a_large_record_is_bounded_by_its_credit)
{
    static uint8_t zeros[8 << 20];
    struct batch_builder builder;
    struct buffer batch = {0};
    struct buffer messages = {0};
    struct down_conversion down = {0};
    const struct down_conversion_options options = {.magic = 1};
    batch_builder_start(&builder);
    builder.header.attributes = COMPRESSION_LZ4;
    batch_builder_add(&builder, 0, VIEW_NULL, (struct view){zeros, sizeof zeros}, NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    enum status status =
        down_conversion_start(&down, buffer_view(&batch), &builder.header, &options, &messages);
    ck_assert_int_eq(status, STATUS_OK);
    size_t steps = 0;
    do {
        int64_t credit = 1;
        status = down_conversion_run(&down, &credit);
        steps++;
    } while (status == STATUS_BUSY);
    ck_assert_int_eq(status, STATUS_OK);
    ck_assert_uint_ge(steps, 2 * sizeof zeros / CONVERSION_STEP_BYTES);
    down_conversion_free(&down);
    buffer_free(&messages);
    buffer_free(&batch);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("legacy_conversion");
    TCase *tests = tcase_create("legacy_conversion");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_reader_with_any_limit_gets_each_record_once, 0, SEEDS);
    tcase_add_loop_test(tests, a_changed_byte_is_rejected, 0, SEEDS);
    tcase_add_test(tests, a_step_of_a_large_record_is_bounded_by_its_credit);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
