/* A topic's own compression, the keys of compacted topics, and the bounds of times. */
#include "broker/api/records/batch_rules.h"

#include "messages/errors.h"
#include "tests/unit/runner.h"

enum { PREFIX = 4, NOW_MS = 2000 };

static struct topic_settings settings_of(enum topic_compression compression, bool compacts)
{
    return (struct topic_settings){.compression = (uint8_t)compression,
                                   .compacts = compacts,
                                   .max_decompressed_bytes = 1 << 20,
                                   .timestamp_before_max_ms = INT64_MAX,
                                   .timestamp_after_max_ms = 1000,
                                   .gzip_level = 1,
                                   .lz4_level = 1,
                                   .zstd_level = 1};
}

/* Runs a check to its end, with a credit of one unit for each step. */
static int16_t batch_rules_apply(const struct topic_settings *settings, struct view batch,
                                 struct batch_header *header, int64_t now_ms, size_t prefix_bytes,
                                 struct block **repacked, struct refusal *refusal)
{
    struct batch_checker checker = {0};
    struct batch_check check = {.settings = settings, .batch = batch, .now_ms = now_ms,
                                .max_bytes = 1 << 20, .prefix_bytes = prefix_bytes,
                                .opens_compressed = true, .header = *header};
    int64_t credit;
    do {
        credit = 1;
    } while (!batch_checker_run(&checker, &check, &credit));
    batch_checker_free(&checker);
    *header = check.header;
    *repacked = check.repacked;
    *refusal = check.refusal;
    return check.error;
}

static struct buffer make_batch(enum compression compression, struct view last_key)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    batch_builder_start(&builder);
    builder.header.attributes = (int16_t)compression;
    builder.header.producer_id = 7;
    builder.header.producer_epoch = 1;
    builder.header.base_sequence = 30;
    batch_builder_add(&builder, 1000, VIEW_LITERAL("k"), VIEW_LITERAL("first"), NULL, 0);
    batch_builder_add(&builder, 2000, last_key, VIEW_LITERAL("second"), NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &bytes);
    return bytes;
}

static void check_repacked(struct view batch, enum compression wanted)
{
    struct batch_header header;
    struct buffer scratch = {0};
    struct view records;
    struct record record;
    ck_assert_int_eq(batch_validate(batch, &header), STATUS_OK);
    ck_assert_int_eq(batch_compression(&header), wanted);
    ck_assert_int_eq(header.producer_id, 7);
    ck_assert_int_eq(header.base_sequence, 30);
    ck_assert_int_eq(header.max_timestamp, 2000);
    ck_assert_int_eq(batch_unpack(batch, &header, 1 << 20, &scratch, &records), STATUS_OK);
    struct record_iterator iterator = record_iterator_start(&header, records);
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_OK);
    ck_assert(view_is(record.value, "first"));
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_OK);
    ck_assert(view_is(record.value, "second"));
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_NOT_FOUND);
    buffer_free(&scratch);
}

START_TEST(a_topic_with_its_own_compression_stores_in_it)
{
    for (int from = 0; from < COMPRESSION_COUNT; from++) {
        for (int to = 0; to < COMPRESSION_COUNT; to++) {
            struct buffer bytes = make_batch((enum compression)from, VIEW_LITERAL("k2"));
            struct topic_settings settings = settings_of((enum topic_compression)to, false);
            struct batch_header header;
            struct block *repacked;
            struct refusal refusal = {0};
            ck_assert_int_eq(batch_validate(buffer_view(&bytes), &header), STATUS_OK);
            ck_assert_int_eq(batch_rules_apply(&settings, buffer_view(&bytes), &header, NOW_MS,
                                               PREFIX, &repacked, &refusal),
                             KAFKA_NONE);
            ck_assert_int_eq(repacked == NULL, from == to);
            if (repacked != NULL) {
                check_repacked((struct view){repacked->bytes + PREFIX, repacked->capacity - PREFIX},
                               (enum compression)to);
            }
            block_unref(repacked);
            buffer_free(&bytes);
        }
    }
}
END_TEST

START_TEST(producer_compression_keeps_the_batch)
{
    struct buffer bytes = make_batch(COMPRESSION_ZSTD, VIEW_NULL);
    struct topic_settings settings = settings_of(TOPIC_COMPRESSION_PRODUCER, false);
    struct batch_header header;
    struct block *repacked;
    struct refusal refusal = {0};
    ck_assert_int_eq(batch_validate(buffer_view(&bytes), &header), STATUS_OK);
    ck_assert_int_eq(batch_rules_apply(&settings, buffer_view(&bytes), &header, NOW_MS, PREFIX,
                                       &repacked, &refusal),
                     KAFKA_NONE);
    ck_assert_ptr_null(repacked);
    buffer_free(&bytes);
}
END_TEST

/* Who gave the times is the topic's to say, not the producer's. */
START_TEST(a_producer_does_not_claim_append_times)
{
    for (int from = 0; from < COMPRESSION_COUNT; from++) {
        struct buffer bytes = make_batch((enum compression)(from | BATCH_LOG_APPEND_TIME),
                                         VIEW_LITERAL("k2"));
        struct topic_settings settings = settings_of(TOPIC_COMPRESSION_PRODUCER, false);
        struct batch_header header;
        struct block *repacked;
        struct refusal refusal = {0};
        ck_assert_int_eq(batch_validate(buffer_view(&bytes), &header), STATUS_OK);
        ck_assert(batch_has(&header, BATCH_LOG_APPEND_TIME));
        ck_assert_int_eq(batch_rules_apply(&settings, buffer_view(&bytes), &header, NOW_MS, PREFIX,
                                           &repacked, &refusal),
                         KAFKA_NONE);
        ck_assert(!batch_has(&header, BATCH_LOG_APPEND_TIME));
        batch_set_times(bytes.data, &header);
        check_repacked(buffer_view(&bytes), (enum compression)from);
        buffer_free(&bytes);
    }
}
END_TEST

static int16_t apply_compacted(struct view last_key, int32_t limit)
{
    struct buffer bytes = make_batch(COMPRESSION_LZ4, last_key);
    struct topic_settings settings = settings_of(TOPIC_COMPRESSION_PRODUCER, true);
    struct batch_header header;
    struct block *repacked;
    struct refusal refusal = {0};
    settings.max_decompressed_bytes = limit;
    ck_assert_int_eq(batch_validate(buffer_view(&bytes), &header), STATUS_OK);
    int16_t error = batch_rules_apply(&settings, buffer_view(&bytes), &header, NOW_MS, PREFIX,
                                      &repacked, &refusal);
    ck_assert_int_eq(refusal.why == NULL, error == KAFKA_NONE);
    ck_assert_int_eq(refusal.record_count, last_key.data == NULL ? 1 : 0);
    ck_assert(refusal.record_count == 0 || refusal.records[0] == 1);
    refusal_free(&refusal);
    ck_assert_ptr_null(repacked);
    buffer_free(&bytes);
    return error;
}

START_TEST(compacted_topics_need_keys)
{
    ck_assert_int_eq(apply_compacted(VIEW_LITERAL("k2"), 1 << 20), KAFKA_NONE);
    ck_assert_int_eq(apply_compacted(VIEW_EMPTY, 1 << 20), KAFKA_NONE);
    ck_assert_int_eq(apply_compacted(VIEW_NULL, 1 << 20), KAFKA_INVALID_RECORD);
    ck_assert_int_eq(apply_compacted(VIEW_LITERAL("k2"), 4), KAFKA_INVALID_RECORD);
}
END_TEST

/* The records are of 1000 and 2000 ms. Returns the error; *blamed is the first record that is to
 * blame, or -1. */
static int16_t apply_at(int64_t now_ms, int64_t before_max_ms, int64_t claimed_ms, int32_t *blamed)
{
    struct buffer bytes = make_batch(COMPRESSION_NONE, VIEW_NULL);
    struct topic_settings settings = settings_of(TOPIC_COMPRESSION_PRODUCER, false);
    struct batch_header header;
    struct block *repacked;
    struct refusal refusal = {0};
    settings.timestamp_before_max_ms = before_max_ms;
    ck_assert_int_eq(batch_validate(buffer_view(&bytes), &header), STATUS_OK);
    header.max_timestamp = claimed_ms;
    int16_t error = batch_rules_apply(&settings, buffer_view(&bytes), &header, now_ms, PREFIX,
                                      &repacked, &refusal);
    ck_assert_int_eq(refusal.why == NULL, error == KAFKA_NONE);
    *blamed = refusal.record_count > 0 ? refusal.records[0] : -1;
    refusal_free(&refusal);
    buffer_free(&bytes);
    return error;
}

START_TEST(times_are_within_bounds)
{
    int32_t blamed;
    ck_assert_int_eq(apply_at(1000, INT64_MAX, 2000, &blamed), KAFKA_NONE);
    ck_assert_int_eq(apply_at(999, INT64_MAX, 2000, &blamed), KAFKA_INVALID_TIMESTAMP);
    ck_assert_int_eq(blamed, 1);
    ck_assert_int_eq(apply_at(2500, 1500, 2000, &blamed), KAFKA_NONE);
    ck_assert_int_eq(apply_at(2501, 1500, 2000, &blamed), KAFKA_INVALID_TIMESTAMP);
    ck_assert_int_eq(blamed, 0);
    ck_assert_int_eq(apply_at(2000, INT64_MAX, INT64_MAX, &blamed), KAFKA_NONE); /* overwritten */
    ck_assert_int_eq(apply_at(999, INT64_MAX, -1, &blamed), KAFKA_INVALID_TIMESTAMP);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("batch_rules");
    TCase *tests = tcase_create("batch_rules");
    tcase_add_test(tests, a_topic_with_its_own_compression_stores_in_it);
    tcase_add_test(tests, producer_compression_keeps_the_batch);
    tcase_add_test(tests, a_producer_does_not_claim_append_times);
    tcase_add_test(tests, compacted_topics_need_keys);
    tcase_add_test(tests, times_are_within_bounds);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
