/* The streaming record parser against the whole-buffer one, on seeded random batches. */
#include "protocol/record_stream.h"

#include <string.h>

#include "tests/unit/runner.h"

enum { ROUNDS = 300, VALUE_MAX_BYTES = 200000, RECORDS_MAX = 40, HEADERS_MAX = 3 };

static uint8_t content[VALUE_MAX_BYTES];
static uint64_t seed;

static uint32_t below(uint32_t bound)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % bound;
}

/* Null, short, or now and then longer than the stream's buffer. */
static struct view random_field(void)
{
    uint32_t kind = below(40);
    return kind < 8 ? VIEW_NULL : (struct view){content, below(kind == 8 ? VALUE_MAX_BYTES : 50)};
}

static struct batch_builder random_records(enum compression compression)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.attributes = (int16_t)compression;
    for (uint32_t left = 1 + below(RECORDS_MAX); left > 0; left--) {
        struct record_header headers[HEADERS_MAX];
        int32_t count = (int32_t)below(HEADERS_MAX + 1);
        for (int32_t i = 0; i < count; i++) {
            headers[i] = (struct record_header){{content, below(9)}, random_field()};
        }
        batch_builder_add(&builder, below(100000), random_field(), random_field(), headers, count);
    }
    return builder;
}

static enum status next_in_small_steps(struct record_stream *stream, struct record_summary *record)
{
    enum status status = STATUS_BUSY;
    while (status == STATUS_BUSY) {
        int64_t credit = 1;
        status = record_stream_next(stream, &credit, record);
        ck_assert_int_gt(credit, -2L * RECORD_STREAM_BUFFER_BYTES);
    }
    return status;
}

/* Returns whether the batch is well-formed; both parsers must agree on that and on each record. */
static bool parsers_agree(struct record_stream *stream, struct view batch,
                          const struct batch_header *header)
{
    struct buffer scratch = {0};
    struct view records;
    struct record record;
    struct record_summary summary;
    ck_assert_int_eq(batch_unpack(batch, header, 1 << 26, &scratch, &records), STATUS_OK);
    ck_assert_int_eq(record_stream_start(stream, batch, header), STATUS_OK);
    struct record_iterator iterator = record_iterator_start(header, records);
    enum status whole = STATUS_OK;
    while ((whole = record_next(&iterator, &record)) == STATUS_OK) {
        ck_assert_int_eq(next_in_small_steps(stream, &summary), STATUS_OK);
        ck_assert_int_eq(summary.offset_delta, record.offset);
        ck_assert_int_eq(summary.timestamp, record.timestamp);
        ck_assert_int_eq(summary.has_key, record.key.data != NULL);
    }
    enum status streamed = STATUS_OK;
    bool has_bad_delta = false; /* the stream leaves that check to its caller */
    while ((streamed = next_in_small_steps(stream, &summary)) == STATUS_OK) {
        has_bad_delta |=
            summary.offset_delta < 0 || summary.offset_delta > header->last_offset_delta;
    }
    ck_assert_int_eq(streamed == STATUS_NOT_FOUND && !has_bad_delta, whole == STATUS_NOT_FOUND);
    buffer_free(&scratch);
    return whole == STATUS_NOT_FOUND;
}

static void damage(struct batch_builder *builder)
{
    struct buffer *records = &builder->records;
    uint32_t length = (uint32_t)records->length;
    switch (below(4)) {
    case 0:
        records->length -= 1 + below(length - 1);
        break;
    case 1:
        buffer_append(records, content, 1 + below(40));
        break;
    case 2:
        builder->header.record_count += builder->header.record_count > 1 && below(2) ? -1 : 1;
        break;
    default:
        records->data[below(length < 64 ? length : 64)] = (uint8_t)below(256);
    }
}

START_TEST(agrees_with_the_whole_buffer_parser)
{
    struct record_stream stream = {.decompressor.is_strict = true};
    int rejected = 0;
    seed = (uint64_t)_i;
    memset(content, 'x', sizeof content);
    for (int round = 0; round < ROUNDS; round++) {
        struct batch_builder builder = random_records((enum compression)_i);
        struct buffer batch = {0};
        bool is_damaged = round % 2 == 1;
        if (is_damaged) {
            damage(&builder);
        }
        batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
        bool is_valid = parsers_agree(&stream, buffer_view(&batch), &builder.header);
        ck_assert(is_valid || is_damaged);
        rejected += !is_valid;
        buffer_free(&batch);
    }
    ck_assert_int_gt(rejected, ROUNDS / 4);
    record_stream_free(&stream);
}
END_TEST

START_TEST(lz4_level_9_is_the_fast_compressor)
{
    struct buffer packed[3] = {{0}};
    const int32_t levels[] = {COMPRESS_LEVEL_DEFAULT, 9, 10};
    seed = 1;
    for (size_t i = 0; i < sizeof content; i++) {
        content[i] = (uint8_t)('a' + below(4));
    }
    for (int i = 0; i < 3; i++) {
        compress_pack(COMPRESSION_LZ4, levels[i], (struct view){content, sizeof content},
                      &packed[i]);
    }
    ck_assert(view_equal(buffer_view(&packed[0]), buffer_view(&packed[1])));
    ck_assert_uint_lt(packed[2].length, packed[1].length);
    for (int i = 0; i < 3; i++) {
        buffer_free(&packed[i]);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("record_stream");
    TCase *tests = tcase_create("record_stream");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, agrees_with_the_whole_buffer_parser, 0, COMPRESSION_COUNT);
    tcase_add_test(tests, lz4_level_9_is_the_fast_compressor);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
