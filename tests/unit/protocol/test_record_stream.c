/* The streaming record parsers against the whole-buffer one, on seeded random batches. */
#include "protocol/record_stream.h"

#include <string.h>

#include "protocol/record_cursor.h"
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
        ck_assert_int_eq(summary.header_count, record.header_count);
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

static enum status cursor_next_in_small_steps(struct record_cursor *cursor, struct record *record)
{
    enum status status = STATUS_BUSY;
    while (status == STATUS_BUSY) {
        int64_t credit = 1;
        status = record_cursor_next(cursor, &credit, record);
    }
    return status;
}

/* Reads a record above the limit in pieces, or a part of it. */
static void check_pieces(struct record_cursor *cursor, struct view encoded)
{
    struct view piece;
    size_t wanted = below(2) ? encoded.length : below((uint32_t)encoded.length);
    ck_assert_uint_eq(cursor->large_bytes, encoded.length);
    for (size_t at = 0; at < wanted; at += piece.length) {
        ck_assert_int_eq(record_cursor_peek(cursor, &piece), STATUS_OK);
        ck_assert(piece.length >= RECORD_HEAD_MAX_BYTES || at + piece.length == encoded.length);
        piece.length = 1 + below((uint32_t)piece.length);
        ck_assert(view_equal(piece, view_slice(encoded, at, piece.length)));
        record_cursor_consume(cursor, piece.length);
    }
    ck_assert(wanted < encoded.length || record_cursor_peek(cursor, &piece) == STATUS_NOT_FOUND);
}

/* With a random limit on a valid batch. Without one, it also agrees on a malformed batch. */
static void cursor_agrees(struct record_cursor *cursor, struct view batch,
                          const struct batch_header *header, bool is_valid)
{
    struct buffer scratch = {0};
    struct view records;
    struct record record;
    struct record read;
    ck_assert_int_eq(batch_unpack(batch, header, 1 << 26, &scratch, &records), STATUS_OK);
    record_cursor_start(cursor, batch, header);
    struct record_iterator iterator = record_iterator_start(header, records);
    for (struct view rest = records; record_next(&iterator, &record) == STATUS_OK;
         rest = iterator.left) {
        struct view encoded = {rest.data, rest.length - iterator.left.length};
        cursor->max_record_bytes = is_valid ? below(150) : 0;
        enum status status = cursor_next_in_small_steps(cursor, &read);
        if (status == STATUS_LIMIT && below(3) == 0) {
            cursor->max_record_bytes = cursor->large_bytes;
            record_cursor_repeat(cursor);
            status = cursor_next_in_small_steps(cursor, &read);
        }
        ck_assert(read.offset == record.offset && read.timestamp == record.timestamp);
        if (status == STATUS_LIMIT) {
            ck_assert_uint_gt(encoded.length, cursor->max_record_bytes);
            check_pieces(cursor, encoded);
        } else {
            ck_assert(status == STATUS_OK && view_equal(cursor->encoded, encoded));
            ck_assert(view_equal(read.body, record.body));
        }
    }
    cursor->max_record_bytes = 0;
    ck_assert_int_eq(cursor_next_in_small_steps(cursor, &read),
                     is_valid ? STATUS_NOT_FOUND : STATUS_CORRUPT);
    buffer_free(&scratch);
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
    struct record_cursor cursor = {0};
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
        cursor_agrees(&cursor, buffer_view(&batch), &builder.header, is_valid);
        rejected += !is_valid;
        buffer_free(&batch);
    }
    ck_assert_int_gt(rejected, ROUNDS / 4);
    record_stream_free(&stream);
    record_cursor_free(&cursor);
}
END_TEST

/* One frame with a window of 2 MiB, or one snappy block of 32 KiB after another. */
START_TEST(a_history_above_its_limit_waits_for_a_higher_one)
{
    enum { RECORDS = 20 };
    struct record_cursor cursor = {.decompressor.max_history_bytes = 1024};
    struct batch_builder builder;
    struct buffer batch = {0};
    struct record record;
    enum status status;
    int count = 0;
    batch_builder_start(&builder);
    builder.header.attributes = _i == 0 ? COMPRESSION_ZSTD : COMPRESSION_SNAPPY;
    for (int i = 0; i < RECORDS; i++) {
        batch_builder_add(&builder, 0, VIEW_NULL, (struct view){content, sizeof content}, NULL, 0);
    }
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    record_cursor_start(&cursor, buffer_view(&batch), &builder.header);
    while ((status = record_cursor_next(&cursor, NULL, &record)) != STATUS_NOT_FOUND) {
        ck_assert(status == STATUS_OK ? record.offset == count++ : status == STATUS_UNSUPPORTED);
        cursor.decompressor.max_history_bytes *= status == STATUS_OK ? 1 : 2;
    }
    ck_assert_int_eq(count, RECORDS);
    ck_assert_uint_eq(cursor.decompressor.max_history_bytes, _i == 0 ? 2 << 20 : 32 << 10);
    record_cursor_free(&cursor);
    buffer_free(&batch);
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
    tcase_add_loop_test(tests, a_history_above_its_limit_waits_for_a_higher_one, 0, 2);
    tcase_add_test(tests, lz4_level_9_is_the_fast_compressor);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
