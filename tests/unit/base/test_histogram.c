/* Histograms put durations into the right buckets, and estimate quantiles of a time window. */
#include "base/histogram.h"

#include "tests/unit/runner.h"

START_TEST(a_bound_belongs_to_its_bucket)
{
    struct histogram histogram = {0};
    for (int i = 0; i < HISTOGRAM_BOUNDS; i++) {
        histogram_add(&histogram, histogram_bounds_us[i]);
        histogram_add(&histogram, histogram_bounds_us[i] + 1);
    }
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        ck_assert_uint_eq(histogram.counts[i], i == 0 || i == HISTOGRAM_BOUNDS ? 1 : 2);
    }
}
END_TEST

START_TEST(quantiles_cover_only_the_window)
{
    struct histogram now = {0};
    struct histogram before = {0};
    histogram_add(&now, 20000000);
    histogram_merge(&before, &now);
    ck_assert_double_eq(histogram_quantile_us(&now, &before, 0.5), 0);
    for (int i = 0; i < 100; i++) {
        histogram_add(&now, i < 80 ? 700 : 7000);
    }
    ck_assert_double_eq_tol(histogram_quantile_us(&now, &before, 0.4), 750, 0.001);
    ck_assert_double_eq_tol(histogram_quantile_us(&now, &before, 0.9), 7500, 0.001);
    histogram_add(&now, 99000000);
    ck_assert_double_eq(histogram_quantile_us(&now, &before, 1), 30000000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("histogram");
    TCase *tests = tcase_create("histogram");
    tcase_add_test(tests, a_bound_belongs_to_its_bucket);
    tcase_add_test(tests, quantiles_cover_only_the_window);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
