/* The list of a group's gaps, against an array with the cause of each offset. */
#include "protocol/gaps.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/runner.h"

enum { OFFSETS = 200, NONE = -1, SEEDS = 40, STEPS = 60 };

static void spread(const struct gaps *gaps, int8_t *causes)
{
    memset(causes, NONE, OFFSETS);
    for (const struct GAP *gap = gaps->items; gap < gaps->items + gaps->count; gap++) {
        memset(causes + gap->first, gap->cause, (size_t)(gap->end - gap->first));
    }
}

static void change(struct gaps *gaps, int8_t *model, unsigned *seed)
{
    int64_t first = rand_r(seed) % OFFSETS;
    int64_t end = first + 1 + rand_r(seed) % 12;
    int8_t cause = (int8_t)(GAP_GIVEN_UP + rand_r(seed) % 2);
    bool adds = rand_r(seed) % 4 != 0;
    int64_t changed = 0;
    end = end < OFFSETS ? end : OFFSETS;
    for (int64_t at = first; at < end; at++) {
        if (model[at] == (adds ? NONE : cause)) {
            model[at] = (int8_t)(adds ? cause : NONE);
            changed++;
        }
    }
    if (adds) {
        ck_assert_int_eq(gaps_add(gaps, (struct GAP){first, end, 1, cause}), changed);
    } else {
        ck_assert_int_eq(gaps_remove(gaps, 1U << cause, first, end), changed > 0);
    }
}

START_TEST(a_list_has_the_offsets_of_its_model)
{
    unsigned seed = (unsigned)_i;
    struct gaps gaps = {0};
    struct gaps copy = {0};
    struct buffer bytes = {0};
    int8_t model[OFFSETS];
    int8_t found[OFFSETS];
    memset(model, NONE, sizeof model);
    for (int step = 0; step < STEPS; step++) {
        change(&gaps, model, &seed);
    }
    gaps_write(&bytes, &gaps);
    ck_assert(gaps_read(buffer_view(&bytes), &copy));
    spread(&copy, found);
    ck_assert_mem_eq(found, model, OFFSETS);
    gaps_free(&copy);
    ck_assert(!gaps_read((struct view){bytes.data, bytes.length - 1}, &copy));
    ck_assert_int_eq(copy.count, 0);
    gaps_free(&gaps);
    buffer_free(&bytes);
}
END_TEST

START_TEST(a_limit_merges_the_oldest_gaps_and_keeps_their_count)
{
    struct gaps gaps = {0};
    for (int64_t at = 0; at < 100; at += 10) {
        gaps_add(&gaps, (struct GAP){at, at + 2, at, GAP_GIVEN_UP});
    }
    gaps_limit(&gaps, 4);
    ck_assert_int_eq(gaps.count, 4);
    ck_assert_int_eq(gaps.items[0].first, 0);
    ck_assert_int_eq(gaps.items[0].end, 62);
    ck_assert_int_eq(gap_size(&gaps.items[0]), 14);
    ck_assert_int_eq(gaps.items[1].others, 0);
    gaps_free(&gaps);
}
END_TEST

START_TEST(deleted_offsets_get_their_causes)
{
    struct deletions deletions = {{{10, GAP_RETENTION}, {20, GAP_DELETE_RECORDS}, {30, 99}}, 3};
    struct gaps gaps = {0};
    gaps_add_deleted(&gaps, &deletions, 5, 25, 1);
    ck_assert_int_eq(gaps.count, 3);
    ck_assert_int_eq(gaps.items[0].first, 5);
    ck_assert_int_eq(gaps.items[1].cause, GAP_DELETE_RECORDS);
    ck_assert_int_eq(gaps.items[2].cause, GAP_DELETED);
    ck_assert_int_eq(gaps.items[2].end, 25);
    gaps_free(&gaps);
    deletions.has_markers = true;
    gaps_add_deleted(&gaps, &deletions, 29, 30, 1);
    ck_assert_int_eq(gaps.count, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("gaps");
    TCase *tests = tcase_create("gaps");
    tcase_add_loop_test(tests, a_list_has_the_offsets_of_its_model, 0, SEEDS);
    tcase_add_test(tests, a_limit_merges_the_oldest_gaps_and_keeps_their_count);
    tcase_add_test(tests, deleted_offsets_get_their_causes);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
