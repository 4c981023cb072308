/* The table of lost tails cuts a position as the whole history does, within its stated limit. */
#include "broker/metadata/lost_tails.h"

#include "broker/metadata/record_table.h"
#include "messages/ottla_records.h"
#include "tests/unit/runner.h"

enum { TOPICS = 2, PARTITIONS = 3, EPOCHS = 160, SEEDS = 50 };

static struct uuid topic_id(int topic)
{
    return (struct uuid){{(uint8_t)(topic + 1)}};
}

static uint32_t draw(uint64_t *state, uint32_t below)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*state >> 33) % below;
}

/* `ends` has the end offset of each epoch's lost tail, or INT64_MAX. */
static void compare(const struct record_table *table, int topic, int32_t partition,
                    const int64_t ends[EPOCHS])
{
    struct lost_tail expected = {0, INT64_MAX};
    int distinct = 0;
    for (int32_t epoch = 1; epoch < EPOCHS; epoch++) {
        expected.epoch = ends[epoch] != INT64_MAX ? epoch : expected.epoch;
    }
    for (int32_t valid = EPOCHS - 1; valid >= 0 && distinct < LOST_TAILS_PER_PARTITION; valid--) {
        const struct lost_tail found = lost_tails_find(table, topic_id(topic), partition, valid);
        ck_assert_int_eq(found.epoch, expected.epoch);
        ck_assert_int_eq(found.end_offset, expected.end_offset);
        distinct += ends[valid] != INT64_MAX;
        expected.end_offset = ends[valid] < expected.end_offset ? ends[valid] : expected.end_offset;
    }
}

START_TEST(random_tails_agree_with_their_history)
{
    int64_t ends[TOPICS][PARTITIONS][EPOCHS];
    struct record_table *table = NULL;
    uint64_t state = (uint64_t)_i;
    for (int i = 0; i < TOPICS * PARTITIONS * EPOCHS; i++) {
        int topic = i % TOPICS;
        const struct lost_tail_record record = {topic_id(topic), i / TOPICS % PARTITIONS,
                                                i / TOPICS / PARTITIONS, i + draw(&state, 100)};
        bool is_added = draw(&state, 4) == 0 && lost_tails_add(&table, &record);
        ends[topic][record.partition][record.leader_epoch] =
            is_added ? record.end_offset : INT64_MAX;
    }
    ck_assert_uint_gt(record_table_count(table), 0);
    ck_assert_uint_le(record_table_count(table),
                      (size_t)TOPICS * PARTITIONS * LOST_TAILS_PER_PARTITION);
    for (int i = 0; i < TOPICS * PARTITIONS; i++) {
        compare(table, i % TOPICS, i / TOPICS, ends[i % TOPICS][i / TOPICS]);
    }
    ck_assert(lost_tails_remove_topic(&table, topic_id(0)));
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        ck_assert_int_eq(lost_tails_find(table, topic_id(0), partition, 0).epoch, 0);
        compare(table, 1, partition, ends[1][partition]);
    }
    record_table_unref(table);
}
END_TEST

START_TEST(late_and_invalid_tails_change_nothing)
{
    const struct uuid id = topic_id(0);
    const struct lost_tail_record ignored[] = {
        {id, 0, 5, 1}, {id, 0, 4, 1}, {id, 0, 6, -1}, {id, -1, 6, 1}, {id, 1, 0, 1}};
    struct record_table *table = NULL;
    ck_assert(lost_tails_add(&table, &(struct lost_tail_record){id, 0, 5, 10}));
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) {
        ck_assert(!lost_tails_add(&table, &ignored[i]));
    }
    ck_assert_uint_eq(record_table_count(table), 1);
    ck_assert_int_eq(lost_tails_find(table, id, 0, 0).end_offset, 10);
    record_table_unref(table);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lost tails");
    TCase *tests = tcase_create("lost tails");
    tcase_add_loop_test(tests, random_tails_agree_with_their_history, 0, SEEDS);
    tcase_add_test(tests, late_and_invalid_tails_change_nothing);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
