/* Seeded additions and removals against a table of flags. */
#include "broker/coordinator/transaction/partition_set.h"
#include "tests/unit/runner.h"

enum { TOPICS = 5, PARTITIONS = 12, STEPS = 400, SEEDS = 20 };

static const char *const names[TOPICS] = {"a", "ab", "b", "c.d", "e"};

static void compare(const struct partition_set *set, bool model[TOPICS][PARTITIONS])
{
    size_t bytes = 0;
    int wrong = 0;
    for (int t = 0; t < TOPICS; t++) {
        size_t count = 0;
        for (int p = 0; p < PARTITIONS; p++) {
            wrong += partition_set_has(set, view_text(names[t]), p) != model[t][p];
            count += model[t][p];
        }
        wrong += partition_set_has_topic(set, view_text(names[t])) != (count > 0);
        bytes += count * PARTITION_SET_PARTITION_BYTES;
        bytes += count > 0 ? view_text(names[t]).length + PARTITION_SET_TOPIC_BYTES : 0;
    }
    ck_assert_int_eq(wrong, 0);
    ck_assert_uint_eq(set->record_bytes, bytes);
}

START_TEST(the_set_equals_its_model)
{
    unsigned seed = (unsigned)_i;
    bool model[TOPICS][PARTITIONS] = {0};
    struct partition_set set = {0};
    for (int step = 0; step < STEPS; step++) {
        int t = rand_r(&seed) % TOPICS;
        int32_t p = rand_r(&seed) % PARTITIONS;
        model[t][p] = rand_r(&seed) % 8 < (step < STEPS / 2 ? 6 : 1);
        if (model[t][p]) {
            partition_set_add(&set, &(struct TRANSACTION_TOPIC){view_text(names[t]), &p, 1}, 1);
        } else {
            partition_set_remove(&set, view_text(names[t]), p);
        }
        compare(&set, model);
    }
    partition_set_clear(&set);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("partition_set");
    TCase *tests = tcase_create("partition_set");
    tcase_add_loop_test(tests, the_set_equals_its_model, 0, SEEDS);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
