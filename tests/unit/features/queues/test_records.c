/* Filters, and the scan and the thinning of seeded batches in every compression. */
#include <string.h>

#include "features/queues/partition/records.h"
#include "features/queues/partition/thinning.h"
#include "tests/unit/runner.h"

enum { OFFSETS = 200, LARGE_BYTES = 150000 };

START_TEST(a_filter_compares_keys_headers_and_values)
{
    enum { NO, YES, INVALID };
    static const struct {
        const char *text;
        int result;
    } cases[] = {{"key = \"a\\\\n\"", YES},
                 {"key = \"a\\n\"", NO},
                 {"key > a and key < b", YES},
                 {"key contains n", YES},
                 {"value.id exists", NO},
                 {"headers.my.region = eu", YES},
                 {"headers.\"my.region\" = us", YES},
                 {"headers.my exists", NO},
                 {"headers.absent != eu", NO},
                 {"headers.null exists", NO},
                 {"headers.empty = \"\"", YES},
                 {"headers.n > 9", YES},
                 {"headers.n > \"9\"", NO},
                 {"value.total > 100 and value.items.* = tea", YES},
                 {"value.items.1 exists or key = b", NO},
                 {"value contains tea", YES},
                 {"(key = b or key exists) and (key = b and key = c or value exists)", YES},
                 {"(key exists or key = b) and key = b", NO},
                 {"total > 100", INVALID},
                 {"headers = eu", INVALID},
                 {"headers. = eu", INVALID},
                 {"value. = 1", INVALID},
                 {"key =", INVALID},
                 {"key = a b", INVALID}};
    const struct record_header headers[] = {{VIEW_LITERAL("my.region"), VIEW_LITERAL("eu")},
                                            {VIEW_LITERAL("my.region"), VIEW_LITERAL("us")},
                                            {VIEW_LITERAL("null"), VIEW_NULL},
                                            {VIEW_LITERAL("empty"), VIEW_EMPTY},
                                            {VIEW_LITERAL("n"), VIEW_LITERAL("10")}};
    struct batch_builder builder;
    batch_builder_start(&builder);
    batch_builder_add(&builder, 0, VIEW_LITERAL("a\\n"),
                      VIEW_LITERAL("{\"tot\\u0061l\": 101, \"items\": [\"tea\"]}"), headers, 5);
    struct record_iterator iterator =
        record_iterator_start(&builder.header, buffer_view(&builder.records));
    struct record record;
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_OK);
    struct arena arena;
    const struct where *where;
    arena_init(&arena, SIZE_MAX / 2);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *error = where_parse_filter(&arena, view_text(cases[i].text), &where);
        int result = error != NULL ? INVALID : where_matches(where, &record);
        ck_assert_msg(result == cases[i].result, "%s", cases[i].text);
    }
    ck_assert_ptr_nonnull(where_parse_filter(&arena, VIEW_LITERAL("key = a\0 or"), &where));
    arena_free(&arena);
    buffer_free(&builder.records);
}
END_TEST

struct log {
    uint64_t random;
    struct buffer batches;
    uint8_t keys[OFFSETS]; /* 0: the offset has no record */
    struct view values[OFFSETS];
    uint8_t noise[LARGE_BYTES + OFFSETS];
};

static int pick(struct log *log, int below)
{
    log->random = log->random * 6364136223846793005U + 1442695040888963407U;
    return (int)((log->random >> 33) % (uint64_t)below);
}

static void fill(struct log *log)
{
    for (size_t i = 0; i < sizeof log->noise; i++) {
        log->noise[i] = (uint8_t)pick(log, 256);
    }
    for (int offset = 0; offset < OFFSETS;) {
        struct batch_builder builder;
        batch_builder_start(&builder);
        builder.header.base_offset = offset;
        builder.header.attributes = (int16_t)pick(log, COMPRESSION_COUNT);
        for (int left = pick(log, 30); left >= 0 && offset < OFFSETS; left--) {
            log->keys[offset] = (uint8_t)('a' + pick(log, 4));
            log->values[offset] = (struct view){log->noise + offset,
                                                pick(log, pick(log, 40) == 0 ? LARGE_BYTES : 200)};
            batch_builder_add_at(&builder, offset - (int)builder.header.base_offset, offset,
                                 (struct view){&log->keys[offset], 1}, log->values[offset], NULL,
                                 0);
            offset += 1 + (pick(log, 5) == 0);
        }
        batch_builder_finish(&builder, 1, &log->batches);
    }
}

/* Only the record above the limit passes the filter unread, not those behind it. */
START_TEST(a_record_above_the_limit_has_an_unknown_key)
{
    static const uint8_t large[LARGE_BYTES];
    struct batch_builder builder;
    struct buffer batch = {0};
    struct arena arena;
    batch_builder_start(&builder);
    builder.header.attributes = COMPRESSION_LZ4;
    batch_builder_add(&builder, 0, VIEW_LITERAL("a"), (struct view){large, sizeof large}, NULL, 0);
    batch_builder_add(&builder, 0, VIEW_LITERAL("a"), VIEW_EMPTY, NULL, 0);
    batch_builder_add(&builder, 0, VIEW_LITERAL("b"), VIEW_EMPTY, NULL, 0);
    batch_builder_finish(&builder, 1, &batch);
    struct share_scan scan = {buffer_view(&batch), 0, 3, 10, .max_record_bytes = LARGE_BYTES};
    arena_init(&arena, SIZE_MAX / 2);
    ck_assert_ptr_null(where_parse_filter(&arena, VIEW_LITERAL("key = b"), &scan.filter));
    while (share_scan_step(&scan)) {
    }
    const struct share_entry *entries = (void *)scan.entries.data;
    ck_assert_uint_eq(scan.entries.length, 2 * sizeof *entries);
    ck_assert(entries[0].offset == 0 && entries[0].hash == SHARE_UNKNOWN_KEY);
    ck_assert(entries[1].offset == 2 && *entries[1].key == 'b' && scan.has_unreadable);
    share_scan_free(&scan);
    arena_free(&arena);
    buffer_free(&batch);
}
END_TEST

START_TEST(scans_find_each_match_once)
{
    struct log log = {_i};
    struct arena arena;
    const struct where *filter;
    fill(&log);
    arena_init(&arena, SIZE_MAX / 2);
    ck_assert_ptr_null(where_parse_filter(&arena, VIEW_LITERAL("key = b or key != a"), &filter));
    uint8_t found[OFFSETS] = {0};
    for (int64_t next = 0; next < OFFSETS;) {
        struct share_scan scan = {buffer_view(&log.batches), next, OFFSETS, 1 + pick(&log, 99),
                                  filter};
        while (share_scan_step(&scan)) {
        }
        const struct share_entry *entries = (void *)scan.entries.data;
        for (size_t i = 0; i < scan.entries.length / sizeof *entries; i++) {
            ck_assert(i < scan.max_entries && found[entries[i].offset] == 0);
            ck_assert((entries[i].hash == entries->hash) == (*entries[i].key == *entries->key));
            found[entries[i].offset] = *entries[i].key;
        }
        next = scan.next;
        share_scan_free(&scan);
    }
    for (int i = 0; i < OFFSETS; i++) {
        ck_assert_int_eq(found[i], log.keys[i] == 'a' ? 0 : log.keys[i]);
    }
    arena_free(&arena);
    buffer_free(&log.batches);
}
END_TEST

static struct buffer thin_all(struct view batches, const struct buffer *ranges,
                              struct share_batch_cache *cache)
{
    struct share_thinning thinning = {cache, (void *)ranges->data,
                                      (void *)(ranges->data + ranges->length)};
    struct view batch;
    struct batch_header header;
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        const struct share_log_batch offsets = {header.base_offset, batch_last_offset(&header)};
        if (share_thinning_needs(&thinning, &offsets) &&
            !share_thinning_add_cached(&thinning, offsets.first, batch.length)) {
            share_thinning_add(&thinning, batch);
        }
    }
    return thinning.out;
}

static void check_thinning(struct log *log, struct share_batch_cache *cache)
{
    struct share_acquisition acquisition = {0};
    bool is_missing[OFFSETS] = {0};
    for (int i = pick(log, 30); i + 1 < OFFSETS; i += 2 + pick(log, 30)) {
        const struct SHARE_ACQUIRED_RANGE range = {i, i + pick(log, 2)};
        buffer_append(&acquisition.ranges, &range, sizeof range);
        is_missing[i] = is_missing[range.last_offset] = true;
    }
    struct buffer out = thin_all(buffer_view(&log->batches), &acquisition.ranges, cache);
    struct buffer scratch = {0};
    ck_assert_uint_lt(out.length, log->batches.length);
    struct view batch;
    struct batch_header header;
    for (struct view rest = buffer_view(&out); batch_next(&rest, &batch, &header) == STATUS_OK;) {
        struct view records;
        struct record record;
        ck_assert_int_eq(batch_validate(batch, &header), STATUS_OK);
        ck_assert_int_eq(batch_unpack(batch, &header, INT32_MAX, &scratch, &records), STATUS_OK);
        struct record_iterator iterator = record_iterator_start(&header, records);
        while (record_next(&iterator, &record) == STATUS_OK) {
            ck_assert(record.timestamp == record.offset &&
                      view_equal(record.value, log->values[record.offset]));
            is_missing[record.offset] = false;
        }
        ck_assert(iterator.left_count == 0 && iterator.left.length == 0);
    }
    for (int i = 0; i < OFFSETS; i++) {
        ck_assert(!is_missing[i] || log->keys[i] == 0);
    }
    buffer_free(&out);
    buffer_free(&scratch);
    buffer_free(&acquisition.ranges);
}

START_TEST(thinned_batches_keep_the_acquired_records)
{
    struct log log = {_i};
    struct share_batch_cache cache = {0};
    fill(&log);
    for (int round = 0; round < 8; round++) {
        check_thinning(&log, &cache);
        size_t max_bytes = (size_t)pick(&log, 8 * LARGE_BYTES);
        share_batch_cache_trim(&cache, pick(&log, OFFSETS / 4), max_bytes);
        ck_assert_uint_le(cache.bytes, max_bytes);
    }
    share_batch_cache_trim(&cache, 0, 0);
    ck_assert_ptr_null(cache.newest);
    buffer_free(&log.batches);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("share_records");
    TCase *tests = tcase_create("share_records");
    tcase_set_timeout(tests, 120);
    tcase_add_test(tests, a_filter_compares_keys_headers_and_values);
    tcase_add_test(tests, a_record_above_the_limit_has_an_unknown_key);
    tcase_add_loop_test(tests, scans_find_each_match_once, 0, 30);
    tcase_add_loop_test(tests, thinned_batches_keep_the_acquired_records, 0, 30);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
