/* The segment list and the chunk index, with seeded random input. */
#include <string.h>

#include "protocol/records.h"
#include "storage/remote/chunk_index.h"
#include "storage/remote/partition_manifest.h"
#include "storage/remote/segment_list.h"
#include "tests/unit/runner.h"

enum { RECORDS = 300 };

START_TEST(a_trimmed_tier_log_replays_to_the_same_list)
{
    unsigned seed = (unsigned)_i;
    struct tier_record records[RECORDS];
    struct segment_list list = {0};
    int64_t end = 0;
    for (int i = 0; i < RECORDS; i++) {
        int draw = rand_r(&seed) % 20;
        records[i] = (struct tier_record){draw == 0  ? TIER_CLEAR
                                          : draw < 6 ? TIER_START
                                                     : TIER_ADD,
                                          rand_r(&seed) % (end + 1)};
        if (records[i].type == TIER_ADD) {
            records[i].segment = (struct remote_segment){end, end + draw, .size_bytes = 1 + i};
            end += draw;
        }
        segment_list_apply(&list, &records[i], i);
        struct segment_list replayed = {0};
        for (int64_t at = segment_list_first_record(&list); at <= i; at++) {
            segment_list_apply(&replayed, &records[at], at);
        }
        ck_assert_int_eq(replayed.start_offset, list.start_offset);
        ck_assert_uint_eq(replayed.count, list.count);
        ck_assert_uint_eq(replayed.size_bytes, list.size_bytes);
        segment_list_free(&replayed);
    }
    segment_list_free(&list);
}
END_TEST

START_TEST(retention_keeps_its_size_and_its_age)
{
    struct segment_list list = {0};
    for (int i = 0; i < 100000; i++) {
        const struct tier_record record = {TIER_ADD, .segment = {i, i + 1, i, .size_bytes = 10}};
        segment_list_apply(&list, &record, i);
        segment_list_apply(&list, &record, i); /* an overlap does not count twice */
    }
    ck_assert_uint_le(list.capacity * sizeof *list.items, 10000000);
    ck_assert_uint_eq(segment_list_expired(&list, -1, -1, 0, VIEW_EMPTY, 200000), 0);
    ck_assert_uint_eq(segment_list_expired(&list, -1, 35, 5, VIEW_EMPTY, 0), 100000 - 3);
    ck_assert_uint_eq(segment_list_expired(&list, -1, 36, 5, VIEW_EMPTY, 0), 100000 - 4);
    ck_assert_uint_eq(segment_list_expired(&list, 100, -1, 0, VIEW_EMPTY, 107), 7);
    segment_list_free(&list);
}
END_TEST

START_TEST(chunks_cover_the_batches_and_notice_any_flipped_bit)
{
    static const uint8_t value[CHUNK_BYTES * 3 / 2];
    unsigned seed = (unsigned)_i;
    struct remote_segment segment = {0};
    struct buffer batches = {0};
    struct buffer index = {0};
    struct store_error error;
    for (int64_t offset = 7; offset < 40; offset += 3) {
        struct batch_builder builder;
        size_t length = (size_t)rand_r(&seed) % (offset % 2 == 0 ? sizeof value : 100);
        batch_builder_start(&builder);
        builder.header.base_offset = offset;
        batch_builder_add(&builder, offset, VIEW_NULL, (struct view){value, length}, NULL, 0);
        batch_builder_finish(&builder, 0, &batches);
    }
    ck_assert_int_eq(chunk_index_build(&segment, buffer_view(&batches), VIEW_EMPTY, &index),
                     STATUS_OK);
    ck_assert(segment.base_offset == 7 && segment.end_offset == 38 && segment.max_timestamp == 37);
    ck_assert_int_eq(chunk_index_check(buffer_view(&index), &segment), STATUS_OK);
    for (uint32_t i = 0; i < chunk_index_count(buffer_view(&index)); i++) {
        struct chunk chunk = chunk_index_at(buffer_view(&index), i);
        struct view bytes = view_slice(buffer_view(&batches), chunk.position, chunk.length);
        ck_assert_uint_eq(chunk_index_find(buffer_view(&index), chunk.end_offset - 1), i);
        ck_assert_int_eq(chunk_check(&chunk, bytes, "", &error), STATUS_OK);
        batches.data[chunk.position + (size_t)rand_r(&seed) % BATCH_HEADER_BYTES] ^= 1;
        ck_assert_int_eq(chunk_check(&chunk, bytes, "", &error), STATUS_CORRUPT);
    }
    index.data[(size_t)rand_r(&seed) % index.length] ^= 1;
    ck_assert_int_eq(chunk_index_check(buffer_view(&index), &segment), STATUS_CORRUPT);
    buffer_free(&batches);
    buffer_free(&index);
}
END_TEST

START_TEST(a_manifest_keeps_exactly_its_gaps)
{
    unsigned seed = (unsigned)_i;
    bool is_missing[MANIFEST_LOGS][RECORDS];
    struct partition_manifest manifest = {0};
    struct buffer bytes = {0};
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        int percent = rand_r(&seed) % 3 * 45;
        manifest.logs[role].end_offset = RECORDS;
        for (int offset = 0; offset < RECORDS; offset++) {
            is_missing[role][offset] = rand_r(&seed) % 100 < percent;
            if (is_missing[role][offset]) {
                manifest_log_add_gap(&manifest.logs[role], offset, offset + 1);
            }
        }
    }
    partition_manifest_encode(&manifest, &bytes);
    partition_manifest_free(&manifest);
    ck_assert_int_eq(partition_manifest_decode(buffer_view(&bytes), &manifest), STATUS_OK);
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        for (int offset = 0; offset < RECORDS; offset++) {
            struct manifest_gap gap;
            bool is_in_gap =
                manifest_log_find_gap(&manifest.logs[role], offset, &gap) && gap.from <= offset;
            ck_assert(is_in_gap == is_missing[role][offset]);
        }
    }
    partition_manifest_free(&manifest);
    buffer_free(&bytes);
}
END_TEST

START_TEST(no_name_leaves_the_store)
{
    static const char *const invalid[] = {"/a",    "a//b", "..",  "a/../b",
                                          "a/./b", "a b",  "a?b", "a%2f"};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        ck_assert_msg(!object_name_is_valid(invalid[i]), "%s", invalid[i]);
    }
    ck_assert(object_name_is_valid("v1/a.b-c_d/...-x/"));
    ck_assert(!object_name_is_valid(object_name("%0*d", OBJECT_NAME_BYTES, 1).text));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("remote");
    TCase *tests = tcase_create("remote");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_trimmed_tier_log_replays_to_the_same_list, 0, 10);
    tcase_add_test(tests, retention_keeps_its_size_and_its_age);
    tcase_add_loop_test(tests, chunks_cover_the_batches_and_notice_any_flipped_bit, 0, 10);
    tcase_add_loop_test(tests, a_manifest_keeps_exactly_its_gaps, 0, 10);
    tcase_add_test(tests, no_name_leaves_the_store);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
