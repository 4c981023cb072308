/* Flap damping, and the statistics by which disks are compared. */
#include <stdlib.h>

#include "broker/peer/flap_guard.h"
#include "broker/replica/leadership/write_latency.h"
#include "tests/unit/runner.h"

enum { UNIT_MS = 100 };

/* Fails for a long time; returns the wait that follows. */
static uint64_t wait_after_failure(struct flap_guard *guard, uint64_t *now_ms)
{
    for (int i = 0; i < 20; i++, *now_ms += UNIT_MS) {
        flap_guard_observe(guard, true, UNIT_MS, *now_ms);
        ck_assert(flap_guard_holds(guard, UNIT_MS, *now_ms));
    }
    uint64_t start_ms = *now_ms;
    flap_guard_observe(guard, false, UNIT_MS, *now_ms);
    while (flap_guard_holds(guard, UNIT_MS, *now_ms)) {
        flap_guard_observe(guard, false, UNIT_MS, ++*now_ms);
    }
    return *now_ms - start_ms;
}

START_TEST(the_wait_doubles_and_is_forgotten)
{
    static const uint64_t units[] = {0, 1, 2, 4, 8, 8, 8};
    struct flap_guard guard = {0};
    uint64_t now_ms = 0;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        ck_assert_uint_eq(wait_after_failure(&guard, &now_ms), units[i] * UNIT_MS);
    }
    ck_assert(flap_guard_holds(&guard, INT64_MAX, now_ms));
    now_ms += (uint64_t)4 * UNIT_MS;
    ck_assert_uint_eq(wait_after_failure(&guard, &now_ms), 0);
}
END_TEST

static void add(struct write_latency *latency, uint64_t mean_us)
{
    write_latency_sample(latency, latency->writes + 3, latency->write_ns + 3000 * mean_us,
                         latency->sampled_ms + 1000);
}

START_TEST(only_a_lasting_latency_is_sustained)
{
    struct write_latency latency = {0};
    add(&latency, 200);
    for (int i = 0; i < WRITE_LATENCY_SAMPLES; i++) {
        ck_assert_int_le(write_latency_sustained_us(&latency), 200);
        add(&latency, 50000);
    }
    write_latency_sample(&latency, latency.writes, latency.write_ns, latency.sampled_ms + 59000);
    ck_assert_int_eq(write_latency_sustained_us(&latency), 50000);
    write_latency_sample(&latency, latency.writes, latency.write_ns, latency.sampled_ms + 60000);
    ck_assert_int_eq(write_latency_sustained_us(&latency), 0);
    ck_assert_int_eq(write_latency_median_us(&latency), 0);
}
END_TEST

/* Even if a node's report is three samples old. */
START_TEST(a_disk_is_never_slower_than_an_equal_one)
{
    unsigned seed = 1;
    struct write_latency latency = {0};
    int32_t medians_us[4] = {0};
    uint64_t level_us = 1;
    for (int i = 0; i < 2000; i++) {
        level_us = rand_r(&seed) % 6 == 0 ? (uint64_t)1 << rand_r(&seed) % 34 : level_us;
        add(&latency, level_us);
        medians_us[i % 4] = write_latency_median_us(&latency);
        ck_assert_int_le(write_latency_sustained_us(&latency), medians_us[(i + 1) % 4]);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("leadership");
    TCase *tests = tcase_create("leadership");
    tcase_add_test(tests, the_wait_doubles_and_is_forgotten);
    tcase_add_test(tests, only_a_lasting_latency_is_sustained);
    tcase_add_test(tests, a_disk_is_never_slower_than_an_equal_one);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
