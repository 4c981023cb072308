/* The mirror's checks of fetched batches. */
#include "features/mirror/copy/batches.h"
#include "tests/unit/runner.h"

enum { SEEDS = 100, BATCHES = 30 };

/* A batch of three offsets, which has only its last `records`. */
static void add_batch(struct buffer *log, int64_t offset, int64_t producer_id, int records,
                      const char *value)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.base_offset = offset;
    builder.header.producer_id = producer_id;
    for (int i = 3 - records; i < 3; i++) {
        batch_builder_add_at(&builder, i, 1000, VIEW_NULL, view_text(value), NULL, 0);
    }
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, log);
}

static enum batches_fault take_one(struct log_tip *tip, int64_t offset, int64_t producer_id,
                                   int records, const char *value)
{
    struct buffer log = {0};
    struct view taken;
    add_batch(&log, offset, producer_id, records, value);
    enum batches_fault fault = batches_take(log.data, log.length, tip, &taken);
    buffer_free(&log);
    return fault;
}

START_TEST(responses_that_overlap_and_end_anywhere_give_each_batch_once)
{
    unsigned seed = (unsigned)_i;
    struct buffer source = {0};
    struct buffer expected = {0};
    struct buffer copy = {0};
    struct log_tip tip = {0};
    for (int64_t i = 0, offset = 0; i < BATCHES; i++, offset += 3) {
        int64_t producer = rand_r(&seed) % 3 - 1;
        offset += rand_r(&seed) % 2 == 0 ? 0 : rand_r(&seed);
        add_batch(&source, offset, producer, 3, "value");
        add_batch(&expected, offset, producer < 0 ? -1 : producer + MIRROR_PRODUCER_ID_BASE, 3,
                  "value");
    }
    while (copy.length < source.length) {
        struct buffer response = {0};
        struct view taken;
        size_t from =
            copy.length - (copy.length > 0 && rand_r(&seed) % 2 ? source.length / BATCHES : 0);
        buffer_append(&response, source.data + from,
                      1 + (size_t)rand_r(&seed) % (source.length - from));
        ck_assert_int_eq(batches_take(response.data, response.length, &tip, &taken), BATCHES_VALID);
        buffer_append(&copy, taken.data, taken.length);
        buffer_free(&response);
    }
    ck_assert(view_equal(buffer_view(&copy), buffer_view(&expected)));
    buffer_free(&source);
    buffer_free(&expected);
    buffer_free(&copy);
}
END_TEST

START_TEST(a_replaced_batch_is_a_divergence_and_a_cleaned_one_is_not)
{
    struct log_tip tip = {0};
    ck_assert_int_eq(take_one(&tip, 10, 7, 3, "old"), BATCHES_VALID);
    tip.is_verified = false;
    ck_assert_int_eq(take_one(&tip, 10, 7, 3, "new"), BATCHES_DIVERGED);
    ck_assert_int_eq(take_one(&tip, 10, 8, 1, "old"), BATCHES_DIVERGED);
    ck_assert_int_eq(take_one(&tip, 11, 7, 3, "old"), BATCHES_DIVERGED);
    ck_assert(!tip.is_verified);
    ck_assert_int_eq(take_one(&tip, 10, 7, 1, "old"), BATCHES_VALID);
    ck_assert(tip.is_verified && tip.next_offset == 13);
}
END_TEST

START_TEST(extreme_offsets_are_rejected_and_extreme_producer_ids_stay_foreign)
{
    struct log_tip tip = {0};
    ck_assert_int_eq(take_one(&tip, -5, 7, 3, "value"), BATCHES_CORRUPT);
    ck_assert_int_eq(take_one(&tip, INT64_MAX - 2, 7, 3, "value"), BATCHES_CORRUPT);
    ck_assert_int_eq(take_one(&tip, 0, INT64_MAX, 3, "value"), BATCHES_VALID);
    ck_assert_int_ge(tip.last.producer_id, MIRROR_PRODUCER_ID_BASE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("mirror_batches");
    TCase *cases = tcase_create("batches");
    tcase_add_loop_test(cases, responses_that_overlap_and_end_anywhere_give_each_batch_once, 0,
                        SEEDS);
    tcase_add_test(cases, a_replaced_batch_is_a_divergence_and_a_cleaned_one_is_not);
    tcase_add_test(cases, extreme_offsets_are_rejected_and_extreme_producer_ids_stay_foreign);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
