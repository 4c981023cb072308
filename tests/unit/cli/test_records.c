/* The record parsers on seeded input, read_committed filtering, and the assignors. */
#include <check.h>
#include <stdlib.h>

#include "client/records/assignor.h"
#include "client/records/fetched.h"
#include "tests/unit/cli/record_properties.h"

START_TEST(parsers_hold_their_properties)
{
    static const char alphabet[] = "\r\n\t\t:,a1h{}\"\xef\xbb\xbf\xff\xfe\0\0\1";
    unsigned seed = 17;
    for (int round = 0; round < 3000; round++) {
        uint8_t bytes[64];
        size_t length = (size_t)rand_r(&seed) % sizeof bytes;
        for (size_t i = 0; i < length; i++) {
            bytes[i] = (uint8_t)alphabet[(size_t)rand_r(&seed) % (sizeof alphabet - 1)];
        }
        check_record_parsers((struct view){bytes, length});
    }
}
END_TEST

static void add_batch(struct buffer *log, int64_t offset, int64_t producer, int attributes)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.base_offset = offset;
    builder.header.producer_id = producer;
    builder.header.attributes = (int16_t)attributes;
    batch_builder_add(&builder, 1, VIEW_NULL, VIEW_EMPTY, NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, log);
}

/* Producer 7 aborts offset 1 at offset 3, and commits offset 4 at offset 5. */
START_TEST(only_read_committed_hides_aborted_records)
{
    const int marker = BATCH_TRANSACTIONAL | BATCH_CONTROL;
    struct buffer log = {0};
    add_batch(&log, 0, -1, 0);
    add_batch(&log, 1, 7, BATCH_TRANSACTIONAL);
    add_batch(&log, 2, 8, BATCH_TRANSACTIONAL);
    add_batch(&log, 3, 7, marker);
    add_batch(&log, 4, 7, BATCH_TRANSACTIONAL);
    add_batch(&log, 5, 7, marker);
    struct fetch_response_aborted_transaction aborted = {7, 1};
    struct fetch_response_partition_data data = {.aborted_transactions = &aborted,
                                                 .aborted_transactions_count = 1,
                                                 .records = {buffer_view(&log)}};
    struct fetched fetched = {0};
    struct record record;
    int64_t position = 0;
    unsigned seen = 0;
    fetched_start(&fetched, &data, _i == 1);
    while (fetched_next(&fetched, &position, INT64_MAX, &record) == STATUS_OK) {
        seen |= 1U << record.offset;
    }
    ck_assert_uint_eq(seen, _i == 1 ? 0x15 : 0x17);
    ck_assert_int_eq(position, 6);
    buffer_free(&log);
    record_cursor_free(&fetched.cursor);
}
END_TEST

START_TEST(assignors_give_each_partition_to_one_subscriber)
{
    struct arena arena;
    array_arena_init(&arena);
    struct partition_info partitions[] = {{0}, {1}, {2}, {3}, {4}};
    struct topic_info topic = {"t", .partitions = {partitions, 5}};
    const char *name = "t";
    struct assignor_member members[] = {
        {"c", .topics = {&name, 1}}, {"b"}, {"a", .topics = {&name, 1}}};
    assignor_run(&arena, _i == 1 ? ASSIGNOR_ROUND_ROBIN : ASSIGNOR_RANGE,
                 (struct assignor_members){members, 3}, (struct topic_infos){&topic, 1});
    ck_assert_int_eq(members[1].assignment.assigned_partitions_count, 0);
    struct ints first = INTS_OF(members[0].assignment.assigned_partitions[0].partitions);
    struct ints last = INTS_OF(members[2].assignment.assigned_partitions[0].partitions);
    ck_assert_str_eq(ints_join(&arena, first, ""), _i == 1 ? "024" : "012");
    ck_assert_str_eq(ints_join(&arena, last, ""), _i == 1 ? "13" : "34");
    arena_free(&arena);
}
END_TEST

enum { STICKY_MEMBERS = 4, STICKY_PARTITIONS = 23 };

/* One cooperative rebalance of the first `count` members. Returns the partitions without owner. */
static int rebalance(int count, int owners[STICKY_PARTITIONS])
{
    static const char *const ids[STICKY_MEMBERS] = {"a", "b", "c", "d"};
    struct assignor_member members[STICKY_MEMBERS] = {0};
    struct partition_info partitions[STICKY_PARTITIONS] = {0};
    struct topic_info topic = {.name = "t", .partitions = {partitions, STICKY_PARTITIONS}};
    int before[STICKY_PARTITIONS];
    int free_count = STICKY_PARTITIONS;
    struct arena arena;
    array_arena_init(&arena);
    for (int i = 0; i < count; i++) {
        members[i].order = ids[i];
        strings_add(&arena, &members[i].topics, "t");
    }
    for (int p = 0; p < STICKY_PARTITIONS; p++) {
        partitions[p].index = p;
        before[p] = owners[p] < count ? owners[p] : -1;
        owners[p] = -1;
        if (before[p] >= 0) {
            *ARRAY_PUSH(&arena, members[before[p]].claims) = (struct assignor_claim){"t", p};
        }
    }
    assignor_run(&arena, ASSIGNOR_COOPERATIVE_STICKY, (struct assignor_members){members, count},
                 (struct topic_infos){&topic, 1});
    for (int i = 0; i < count; i++) {
        EACH_FIELD(entry, members[i].assignment.assigned_partitions) {
            ck_assert_int_le(entry->partitions_count, (STICKY_PARTITIONS + count - 1) / count);
            EACH_FIELD(p, entry->partitions) {
                ck_assert(owners[*p] == -1 && (before[*p] == -1 || before[*p] == i));
                owners[*p] = i;
                free_count--;
            }
        }
    }
    arena_free(&arena);
    return free_count;
}

START_TEST(a_cooperative_group_settles_in_two_rebalances_and_never_shares_a_partition)
{
    int owners[STICKY_PARTITIONS] = {0};
    uint32_t state = 7;
    for (int round = 0; round < 200; round++) {
        state = state * 1664525 + 1013904223;
        int count = 1 + (int)(state >> 16) % STICKY_MEMBERS;
        rebalance(count, owners);
        ck_assert_int_eq(rebalance(count, owners), 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_records");
    TCase *cases = tcase_create("records");
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, parsers_hold_their_properties);
    tcase_add_loop_test(cases, only_read_committed_hides_aborted_records, 0, 2);
    tcase_add_loop_test(cases, assignors_give_each_partition_to_one_subscriber, 0, 2);
    tcase_add_test(cases,
                   a_cooperative_group_settles_in_two_rebalances_and_never_shares_a_partition);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_tap(runner, "-");
    srunner_run_all(runner, CK_SILENT);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
