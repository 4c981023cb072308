/* The cleaner's filter against a model, on seeded batches whose keys, values and survivors are
 * below and above the sizes that it holds in one piece. */
#include "storage/compaction/batch_filter.h"

#include <string.h>

#include "tests/unit/runner.h"

enum { ROUNDS = 12, RECORDS = 14, KEYS = 8, LARGE_BYTES = 1100 * 1024 };

static uint8_t content[LARGE_BYTES + KEYS];
static uint64_t seed;

static uint32_t below(uint32_t bound)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % bound;
}

/* The large keys differ only in their last bytes. */
static struct view key_of(int key)
{
    const size_t lengths[KEYS] = {0, 0, 1, 300, 70000};
    return key == 0  ? VIEW_NULL
           : key < 5 ? (struct view){content, lengths[key]}
                     : (struct view){content + key - 5, LARGE_BYTES};
}

struct sample {
    struct buffer batch;
    struct batch_builder survivors;
    int64_t last_tombstone;
};

static struct sample sample_new(enum compression compression)
{
    struct sample sample = {.last_tombstone = -1};
    struct batch_builder all;
    int keys[RECORDS];
    int latest[KEYS] = {0};
    uint32_t key_count = below(2) ? KEYS : 5;
    uint32_t large_part = 1 + below(RECORDS);
    batch_builder_start(&all);
    batch_builder_start(&sample.survivors);
    all.header.attributes = (int16_t)compression;
    for (int i = 0; i < RECORDS; i++) {
        keys[i] = (int)below(key_count);
        latest[keys[i]] = i;
    }
    for (int i = 0; i < RECORDS; i++) {
        size_t length = below(large_part) == 0 ? LARGE_BYTES - below(200000) : below(100);
        struct view value = below(5) == 0 ? VIEW_NULL : (struct view){content, length};
        const struct record_header header = {VIEW_LITERAL("h"), {content, below(50)}};
        batch_builder_add_at(&all, i, 7, key_of(keys[i]), value, &header, 1);
        if (keys[i] != 0 && latest[keys[i]] == i) {
            batch_builder_add_at(&sample.survivors, i, 7, key_of(keys[i]), value, &header, 1);
            sample.last_tombstone = value.data == NULL ? i : sample.last_tombstone;
        }
    }
    batch_builder_finish(&all, 1, &sample.batch);
    return sample;
}

static void check_sample(const struct sample *sample)
{
    struct batch_filter filter = {offset_map_new(0, 0, 0.9, seed), .end_offset = RECORDS,
                                  .newest_offset = RECORDS, .last_tombstone = -1};
    struct view batch = buffer_view(&sample->batch);
    struct batch_header header;
    struct buffer out = {0};
    struct buffer scratch = {0};
    struct view records;
    ck_assert_int_eq(batch_validate(batch, &header), STATUS_OK);
    ck_assert_int_eq(batch_filter_index(&filter, batch, &header), STATUS_OK);
    ck_assert_int_eq(batch_filter_copy(&filter, batch, &header, false, true, &out), STATUS_OK);
    ck_assert_int_eq(batch_validate(buffer_view(&out), &header), STATUS_OK);
    ck_assert_int_eq(header.record_count, sample->survivors.header.record_count);
    ck_assert_int_eq(batch_unpack(buffer_view(&out), &header, 1 << 26, &scratch, &records),
                     STATUS_OK);
    ck_assert(view_equal(records, buffer_view(&sample->survivors.records)));
    ck_assert_int_eq(filter.last_tombstone, sample->last_tombstone);
    batch_filter_free(&filter);
    buffer_free(&out);
    buffer_free(&scratch);
}

START_TEST(the_latest_record_of_each_key_survives_with_its_bytes)
{
    seed = (uint64_t)_i;
    memset(content, 'x', sizeof content);
    content[LARGE_BYTES] = 'y';
    content[LARGE_BYTES + 1] = 'z';
    for (int round = 0; round < ROUNDS; round++) {
        struct sample sample = sample_new((enum compression)_i);
        check_sample(&sample);
        buffer_free(&sample.batch);
        buffer_free(&sample.survivors.records);
    }
}
END_TEST

START_TEST(a_large_record_that_ends_early_is_corrupt)
{
    for (size_t cut = 1; cut < LARGE_BYTES; cut *= 32) {
        struct batch_filter filter = {offset_map_new(0, 0, 0.9, 1), .end_offset = 1};
        struct batch_builder builder;
        struct buffer batch = {0};
        batch_builder_start(&builder);
        builder.header.attributes = COMPRESSION_ZSTD;
        batch_builder_add(&builder, 0, key_of(5), (struct view){content, 100}, NULL, 0);
        builder.records.length -= cut;
        batch_builder_finish(&builder, 1, &batch);
        ck_assert_int_eq(batch_filter_index(&filter, buffer_view(&batch), &builder.header),
                         STATUS_CORRUPT);
        batch_filter_free(&filter);
        buffer_free(&batch);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("batch_filter");
    TCase *tests = tcase_create("batch_filter");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, the_latest_record_of_each_key_survives_with_its_bytes, 0,
                        COMPRESSION_COUNT);
    tcase_add_test(tests, a_large_record_that_ends_early_is_corrupt);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
