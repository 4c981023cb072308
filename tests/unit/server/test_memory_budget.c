/* The memory budget that a memory limit and the settings give. */
#include "server/memory_budget.h"

#include "tests/unit/runner.h"

#define MIB ((uint64_t)1024 * 1024)

static struct memory_budget divide(uint64_t limit_bytes, int shards, const char *setting)
{
    char why[CONFIG_WHY_BYTES];
    struct config *config = NULL;
    struct config_sources sources = {.overrides = &setting, .override_count = setting != NULL};
    ck_assert_int_eq(config_load(&sources, &config, why), STATUS_OK);
    struct memory_budget budget = memory_budget_divide(config, limit_bytes, shards);
    config_free(config);
    ck_assert_uint_le(budget.frame_bytes + budget.tail_bytes * 3 / 2 + budget.raft_log_bytes +
                          2 * budget.uncommitted_bytes,
                      budget.total_bytes * 3 / 4);
    return budget;
}

START_TEST(the_default_follows_the_memory_limit)
{
    ck_assert_uint_eq(divide(256 * MIB, 2, NULL).total_bytes, 64 * MIB);
    ck_assert_uint_eq(divide(16384 * MIB, 2, NULL).total_bytes, 512 * MIB);
    ck_assert_uint_eq(divide(16384 * MIB, 2, NULL).tail_bytes, 64 * MIB);
    ck_assert_uint_eq(divide(16384 * MIB, 32, NULL).total_bytes, 2048 * MIB);
    ck_assert_uint_eq(divide(20 * MIB, 1, NULL).total_bytes, 32 * MIB);
}
END_TEST

START_TEST(the_default_accounts_fit_any_limit_together)
{
    for (uint64_t limit = 128 * MIB; limit < MIB * MIB; limit += limit / 7) {
        for (int shards = 1; shards <= 64; shards *= 4) {
            const struct memory_budget budget = divide(limit, shards, NULL);
            uint64_t sum = budget.total_bytes / 4 * 7 + budget.client_bytes / 64 * 85;
            ck_assert_uint_le(sum, budget.sum_bytes + 1024);
            ck_assert_uint_le(budget.sum_bytes, limit / 5 * 4);
        }
    }
    ck_assert_uint_eq(divide(16384 * MIB, 2, NULL).client_bytes, 8192 * MIB);
}
END_TEST

START_TEST(settings_hold_as_far_as_the_limit_allows)
{
    const char *frames = "queued.max.request.bytes=1073741824";
    ck_assert_uint_eq(divide(1024 * MIB, 2, "ottla.memory.bytes=805306368").total_bytes, 768 * MIB);
    ck_assert_uint_eq(divide(512 * MIB, 2, "ottla.memory.bytes=805306368").total_bytes, 512 * MIB);
    ck_assert_uint_eq(divide(512 * MIB, 2, "ottla.memory.bytes=1").total_bytes, 32 * MIB);
    ck_assert_uint_eq(divide(16384 * MIB, 2, frames).frame_bytes, 1024 * MIB);
    ck_assert_uint_eq(divide(1024 * MIB, 2, frames).frame_bytes, 128 * MIB);
    ck_assert_uint_eq(divide(1024 * MIB, 2, "queued.max.request.bytes=1048576").frame_bytes, MIB);
    ck_assert_uint_eq(divide(2048 * MIB, 2, NULL).frame_bytes, 64 * MIB);
    ck_assert_uint_eq(divide(16384 * MIB, 2, "ottla.fetch.tail.bytes=1073741824").tail_bytes,
                      1024 * MIB);
    ck_assert_uint_eq(divide(1024 * MIB, 2, "ottla.fetch.tail.bytes=0").tail_bytes, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory_budget");
    TCase *tests = tcase_create("memory_budget");
    tcase_add_test(tests, the_default_follows_the_memory_limit);
    tcase_add_test(tests, the_default_accounts_fit_any_limit_together);
    tcase_add_test(tests, settings_hold_as_far_as_the_limit_allows);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
