/* The set of id ranges against a bitmap, its shrinking, and malformed encodings. */
#include "broker/replica/producers/id_ranges.h"

#include "tests/unit/runner.h"

enum { IDS = 2000, BLOCK = 100 };

static void fill(struct id_ranges *set, bool model[IDS], uint32_t seed)
{
    for (int i = 0; i < 150; i++) {
        seed = seed * 1664525 + 1013904223;
        int64_t first = (seed >> 8) % (IDS - 8);
        int64_t end = first + (seed >> 29);
        id_ranges_add(set, first, end);
        for (int64_t id = first; id < end; id++) {
            model[id] = true;
        }
    }
}

START_TEST(a_union_is_exact_and_shrinking_loses_no_id)
{
    bool model[IDS] = {0};
    struct id_ranges set = {0};
    struct id_ranges other = {0};
    struct buffer bytes = {0};
    fill(&set, model, (uint32_t)_i);
    fill(&other, model, (uint32_t)_i + 1000);
    id_ranges_encode(&other, &bytes);
    ck_assert(id_ranges_add_encoded(&set, buffer_view(&bytes)));
    size_t wrong = 0;
    size_t runs = 0;
    for (int id = 0; id < IDS; id++) {
        wrong += id_ranges_has(&set, id) != model[id];
        runs += model[id] && (id == 0 || !model[id - 1]);
    }
    ck_assert_uint_eq(set.count, runs);
    for (size_t max_count = runs; max_count > 0; max_count /= 2) {
        id_ranges_shrink(&set, max_count, BLOCK);
        ck_assert_uint_eq(set.count, max_count);
        for (int id = 0; id < IDS; id++) {
            wrong += model[id] && !id_ranges_has(&set, id);
        }
    }
    ck_assert_uint_eq(wrong, 0);
    buffer_free(&bytes);
    id_ranges_free(&set);
    id_ranges_free(&other);
}
END_TEST

/* Six shards issue ids side by side, and every restart abandons their blocks. */
START_TEST(shrinking_adds_no_future_id)
{
    struct id_ranges set = {0};
    for (int64_t restart = 0; restart < 20; restart++) {
        for (int64_t turn = 0; turn < 120; turn++) {
            int64_t id = (restart * 6 + turn % 6) * BLOCK + turn / 6 * 3;
            ck_assert(!id_ranges_has(&set, id));
            id_ranges_add(&set, id, id + 1);
            id_ranges_shrink(&set, 16, BLOCK);
        }
    }
    id_ranges_free(&set);
}
END_TEST

START_TEST(a_malformed_encoding_changes_nothing)
{
    const struct view malformed[] = {
        VIEW_EMPTY,
        VIEW_LITERAL("\2"),                                         /* the version */
        VIEW_LITERAL("\1\2\2\2"),                                   /* no length */
        VIEW_LITERAL("\1\2\2\1\2"),                                 /* a negative distance */
        VIEW_LITERAL("\1\2\0"),                                     /* an empty range */
        VIEW_LITERAL("\1\2\xfe\xff\xff\xff\xff\xff\xff\xff\xff\1"), /* an overflow */
    };
    struct id_ranges set = {0};
    id_ranges_add(&set, 7, 8);
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        ck_assert(!id_ranges_add_encoded(&set, malformed[i]));
        ck_assert(set.count == 1 && id_ranges_has(&set, 7) && !id_ranges_has(&set, 1));
    }
    id_ranges_free(&set);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("id_ranges");
    TCase *tests = tcase_create("id_ranges");
    tcase_add_loop_test(tests, a_union_is_exact_and_shrinking_loses_no_id, 0, 20);
    tcase_add_test(tests, shrinking_adds_no_future_id);
    tcase_add_test(tests, a_malformed_encoding_changes_nothing);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
