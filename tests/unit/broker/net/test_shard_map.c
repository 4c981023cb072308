/* The map from partition groups to shards is even for every number of brokers and shards. */
#include "broker/net/shard_map.h"

#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "tests/unit/runner.h"

enum { MAX_SHARDS = SHARDS_MAX, MAX_BROKERS = 256 };

/* The groups of the fullest shard, among `groups` ids that are `stride` apart. */
static unsigned fullest(unsigned shards, uint64_t first, unsigned stride, unsigned groups)
{
    unsigned counts[MAX_SHARDS] = {0};
    unsigned max = 0;
    for (uint64_t i = 0; i < groups; i++) {
        unsigned count = ++counts[shard_map_of(first + i * stride, shards)];
        max = count > max ? count : max;
    }
    return max;
}

/* A broker is the preferred leader of every Nth group. */
START_TEST(no_shard_leads_over_one_and_a_half_times_the_mean)
{
    unsigned shards = (unsigned)_i;
    for (unsigned brokers = 1; brokers <= MAX_BROKERS; brokers++) {
        unsigned groups = brokers <= 8 ? 8 * shards : 12 * shards + 8 * brokers;
        for (uint64_t first = 1; first < 400; first += 131) {
            if (2 * fullest(shards, first, brokers, groups) * shards > 3 * groups) {
                ck_abort_msg("%u brokers with %u shards, from id %lu", brokers, shards, first);
            }
        }
    }
}
END_TEST

START_TEST(as_many_consecutive_groups_as_shards_put_at_most_two_on_one)
{
    for (uint64_t first = 0; first < 100; first++) {
        ck_assert_uint_le(fullest((unsigned)_i, first, 1, (unsigned)_i), 2);
    }
}
END_TEST

START_TEST(next_visits_every_group_of_a_shard)
{
    unsigned count = (unsigned)_i;
    uint64_t first = _i % 2 == 0 ? 0 : PARTITION_GROUP_ID_END - 2000;
    for (unsigned shard = 0; shard < count; shard++) {
        uint64_t expected = UINT64_MAX;
        for (uint64_t group = first + 1000; group-- > first;) {
            expected = shard_map_of(group, count) == shard ? group : expected;
            if (expected != UINT64_MAX && shard_map_next(group, shard, count) != expected) {
                ck_abort_msg("shard %u of %u, from id %lu", shard, count, group);
            }
        }
    }
}
END_TEST

/* It is group 0. */
START_TEST(the_metadata_log_is_on_shard_0)
{
    ck_assert_uint_eq(shard_map_of(0, (unsigned)_i), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shard_map");
    TCase *tests = tcase_create("shard_map");
    tcase_add_loop_test(tests, no_shard_leads_over_one_and_a_half_times_the_mean, 1,
                        MAX_SHARDS + 1);
    tcase_add_loop_test(tests, as_many_consecutive_groups_as_shards_put_at_most_two_on_one, 1,
                        MAX_SHARDS + 1);
    tcase_add_loop_test(tests, next_visits_every_group_of_a_shard, 1, MAX_SHARDS + 1);
    tcase_add_loop_test(tests, the_metadata_log_is_on_shard_0, 1, MAX_SHARDS + 1);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
