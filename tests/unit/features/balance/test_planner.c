/* The balancer's planner, on seeded random clusters and on small examples. */
#include <assert.h>
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/ids.h"
#include "features/balance/planner.h"
#include "tests/unit/runner.h"

enum { SEEDS = 200, MAX_BROKERS = 10, MAX_GROUPS = 300, MAX_FACTOR = 5, MIB = 1 << 20 };

/* Broker ids are their indexes. */
static struct plan_broker brokers[MAX_BROKERS];
static struct plan_group groups[MAX_GROUPS];
static int32_t currents[MAX_GROUPS][MAX_FACTOR];
static int32_t targets[MAX_GROUPS][MAX_FACTOR];
static int32_t order[MAX_GROUPS];
static struct plan plan;
static unsigned first_seed;
static unsigned seed;

/* Check records each assertion that passes, which is too slow for the inner loops. */
#define REQUIRE(holds) ((holds) ? (void)0 : ck_abort_msg("seed %u: %s", first_seed, #holds))

static int32_t below(int32_t limit)
{
    assert(limit > 0);
    return rand_r(&seed) % limit;
}

static void start(unsigned number, int32_t broker_count)
{
    seed = first_seed = number;
    plan = (struct plan){brokers, broker_count, groups, 0, 20, 85, 64.0 * MIB, .moves = order};
    for (int32_t id = 0; id < broker_count; id++) {
        brokers[id] = (struct plan_broker){id};
    }
}

/* On random brokers below `limit`. */
static struct plan_group *add_group(int32_t factor, int32_t limit, double bytes)
{
    int32_t g = plan.group_count++;
    assert(g < MAX_GROUPS && factor <= limit);
    groups[g] = (struct plan_group){currents[g], 0, factor, 1, bytes, .target = targets[g]};
    while (groups[g].current_count < factor) {
        int32_t id = below(limit);
        if (!ids_contain(currents[g], groups[g].current_count, id)) {
            currents[g][groups[g].current_count++] = id;
        }
    }
    return &groups[g];
}

static void start_random(unsigned number, bool has_disks)
{
    start(number, 1 + (int32_t)(number % MAX_BROKERS));
    int32_t racks = 1 + below(4);
    for (int32_t b = 0; b < plan.broker_count; b++) {
        brokers[b].rack = below(racks);
        brokers[b].is_down = below(12) == 0;
        brokers[b].is_cordoned = below(12) == 0;
        brokers[b].eviction = below(10) == 0 ? MOVE_DRAIN : MOVE_NONE;
        brokers[b].disk_bytes = has_disks ? 10000.0 * MIB * below(5) : 0;
    }
    for (int32_t topics = below(12); topics > 0; topics--) {
        int32_t used = 1 + below(plan.broker_count);
        int32_t factor = 1 + below(used < MAX_FACTOR ? used : MAX_FACTOR);
        int32_t wanted = below(8) == 0 ? 1 + below(MAX_FACTOR) : factor;
        int32_t size_mib = 1 << below(12);
        int32_t rate_mib = 1 << below(4);
        for (int32_t count = 1 + below(20); count > 0; count--) {
            struct plan_group *group = add_group(factor, used, (double)MIB * below(size_mib));
            group->factor = wanted;
            group->writes = (double)MIB * below(rate_mib);
            group->partitions = below(4) == 0 ? 3 : 1;
            group->is_pinned = below(30) == 0;
        }
    }
}

static bool is_open(int32_t b)
{
    return !brokers[b].is_down && !brokers[b].is_cordoned && brokers[b].eviction == MOVE_NONE;
}

static int32_t in_rack_of(const int32_t *list, int32_t count, int32_t b)
{
    int32_t found = 0;
    for (int32_t i = 0; i < count; i++) {
        found += brokers[list[i]].rack == brokers[b].rack;
    }
    return found;
}

static int32_t max_in_one_rack(const int32_t *list, int32_t count)
{
    int32_t max = 0;
    for (int32_t i = 0; i < count; i++) {
        max = in_rack_of(list, count, list[i]) > max ? in_rack_of(list, count, list[i]) : max;
    }
    return max;
}

static void check_rules(const struct plan_group *group)
{
    bool is_required = group->factor != group->current_count;
    bool is_free = !group->is_pinned;
    int32_t placed = 0;
    for (int32_t i = 0; i < group->current_count; i++) {
        is_required |= brokers[group->current[i]].eviction != MOVE_NONE;
        is_free &= is_open(group->current[i]);
    }
    for (int32_t i = 0; i < group->target_count; i++) {
        int32_t b = group->target[i];
        REQUIRE(!ids_contain(group->target, i, b));
        REQUIRE(is_open(b) || ids_contain(group->current, group->current_count, b));
        placed += brokers[b].eviction == MOVE_NONE;
    }
    REQUIRE(placed + group->missing == group->factor);
    REQUIRE(is_required || is_free || group->reason == MOVE_NONE);
    REQUIRE(is_required || max_in_one_rack(group->target, group->target_count) <=
                               max_in_one_rack(group->current, group->current_count));
}

/* Plans, and applies up to `limit` moves. Returns their number, and adds the copied bytes. */
static int32_t step(enum plan_scope scope, int32_t limit, double *copied)
{
    int32_t moves = 0;
    bool has_copies = false;
    plan_make(&plan, scope);
    for (int32_t g = 0; g < plan.group_count; g++) {
        check_rules(&groups[g]);
        has_copies |= groups[g].reason != MOVE_NONE && groups[g].reason != MOVE_LOAD + LOAD_LEADERS;
    }
    for (int32_t m = 0; m < plan.move_count && moves < limit; m++) {
        int32_t g = order[m];
        struct plan_group *group = &groups[g];
        if (!has_copies || group->reason != MOVE_LOAD + LOAD_LEADERS) {
            for (int32_t i = 0; i < group->target_count; i++) {
                *copied += ids_contain(currents[g], group->current_count, targets[g][i])
                               ? 0
                               : group->bytes;
            }
            for (int32_t i = 0; i < group->current_count && group->reason >= MOVE_RACKS; i++) {
                bool stays = ids_contain(targets[g], group->target_count, currents[g][i]);
                group->avoided |= stays ? 0 : plan_broker_bit(currents[g][i]);
            }
            memcpy(currents[g], targets[g], sizeof currents[g]);
            group->current_count = group->target_count;
            moves++;
        }
    }
    return moves;
}

/* Like the controller, plans again after every few moves, and returns no replica to a broker that
 * it has left. Returns the copied bytes. */
static double converge(void)
{
    double copied = 0;
    for (int32_t steps = 0; step(PLAN_REBALANCE, 4, &copied) > 0; steps++) {
        REQUIRE(steps <= plan.group_count);
    }
    return copied;
}

static double bytes_on(int32_t b)
{
    double bytes = 0;
    for (int32_t g = 0; g < plan.group_count; g++) {
        bytes += ids_contain(currents[g], groups[g].current_count, b) ? groups[g].bytes : 0;
    }
    return bytes;
}

START_TEST(balancing_converges_and_then_makes_no_move)
{
    for (unsigned number = 0; number < SEEDS; number++) {
        start_random(number, number % 3 == 0);
        converge();
        REQUIRE(step(PLAN_REBALANCE, MAX_GROUPS, &(double){0}) == 0);
        REQUIRE(step(PLAN_TRIGGER, MAX_GROUPS, &(double){0}) == 0);
    }
}
END_TEST

START_TEST(a_whole_plan_leaves_nothing_to_do)
{
    for (unsigned number = 0; number < SEEDS; number++) {
        start_random(number, false);
        plan_make(&plan, PLAN_REBALANCE);
        for (int32_t g = 0; g < plan.group_count; g++) {
            memcpy(currents[g], targets[g], sizeof currents[g]);
            groups[g].current_count = groups[g].target_count;
        }
        REQUIRE(step(PLAN_REBALANCE, MAX_GROUPS, &(double){0}) == 0);
    }
}
END_TEST

START_TEST(a_majority_is_in_one_rack_only_if_no_broker_can_help)
{
    for (unsigned number = 0; number < SEEDS; number++) {
        start_random(number, false);
        plan_make(&plan, PLAN_REBALANCE);
        for (const struct plan_group *group = groups; group < groups + plan.group_count; group++) {
            int32_t count = group->target_count;
            int32_t max = max_in_one_rack(group->target, count);
            bool has_majority = count > 1 && 2 * max > count;
            bool is_free = !group->is_pinned;
            for (int32_t i = 0; i < count; i++) {
                is_free &= is_open(group->target[i]);
            }
            REQUIRE(group->missing > 0 || has_majority == plan_has_rack_majority(&plan, group));
            for (int32_t b = 0; b < plan.broker_count && has_majority && is_free; b++) {
                REQUIRE(!is_open(b) || ids_contain(group->target, count, b) ||
                        in_rack_of(group->target, count, b) + 1 >= max);
            }
        }
    }
}
END_TEST

START_TEST(required_moves_keep_the_other_replicas_and_use_the_emptiest_racks)
{
    for (unsigned number = 0; number < SEEDS; number++) {
        start_random(number, false);
        plan_make(&plan, PLAN_REQUIRED);
        for (const struct plan_group *group = groups; group < groups + plan.group_count; group++) {
            int32_t count = group->target_count;
            check_rules(group);
            for (int32_t i = 0; i < group->current_count && count >= group->current_count; i++) {
                REQUIRE(brokers[group->current[i]].eviction != MOVE_NONE ||
                        ids_contain(group->target, count, group->current[i]));
            }
            for (int32_t b = 0; b < plan.broker_count; b++) {
                bool is_spare = is_open(b) && !ids_contain(group->target, count, b);
                REQUIRE(!is_spare || group->missing == 0);
                for (int32_t i = 0; i < count && is_spare; i++) {
                    REQUIRE(ids_contain(group->current, group->current_count, group->target[i]) ||
                            in_rack_of(group->target, count, group->target[i]) <=
                                in_rack_of(group->target, count, b) + 1);
                }
            }
        }
    }
}
END_TEST

/* Two of three groups prefer the racks in the order of their numbers. */
static void prefer_low_racks(void)
{
    static int32_t ranks[MAX_BROKERS];
    for (int32_t b = 0; b < plan.broker_count; b++) {
        ranks[b] = brokers[b].rack;
        brokers[b].is_demoted = below(5) == 0;
    }
    for (int32_t g = 0; g < plan.group_count; g++) {
        groups[g].rack_ranks = below(3) > 0 ? ranks : NULL;
    }
}

static int32_t leader_of(const struct plan_group *group)
{
    int32_t best = -1;
    int32_t best_rank = INT32_MAX;
    for (int32_t i = 0; i < group->current_count; i++) {
        const struct plan_broker *broker = &brokers[group->current[i]];
        int32_t rank = 100 * broker->is_demoted + (group->rack_ranks != NULL ? broker->rack : 0);
        if (rank < best_rank) {
            best = broker->id;
            best_rank = rank;
        }
    }
    return best;
}

START_TEST(balancing_converges_with_a_replica_in_the_preferred_rack)
{
    for (unsigned number = 0; number < SEEDS; number++) {
        bool has_disks = number % 3 == 0;
        int32_t leaders[MAX_BROKERS] = {0};
        start_random(number, has_disks);
        prefer_low_racks();
        converge();
        REQUIRE(step(PLAN_TRIGGER, MAX_GROUPS, &(double){0}) == 0);
        for (const struct plan_group *group = groups; group < groups + plan.group_count; group++) {
            bool is_free = !group->is_pinned && !has_disks && group->rack_ranks != NULL;
            for (int32_t i = 0; i < group->current_count; i++) {
                is_free &= is_open(group->current[i]);
            }
            for (int32_t b = 0; b < plan.broker_count && is_free; b++) {
                REQUIRE(brokers[b].rack > 0 || !is_open(b) ||
                        in_rack_of(group->current, group->current_count, b) > 0);
            }
            leaders[leader_of(group)] += group->partitions;
        }
        for (int32_t b = 0; b < plan.broker_count; b++) {
            REQUIRE((int32_t)brokers[b].load[LOAD_LEADERS] == leaders[b]);
        }
    }
}
END_TEST

/* A balanced cluster of 3 to 9 brokers, whose topics differ in size by up to 64 times. */
static void start_balanced(unsigned number)
{
    start(number, 3 + (int32_t)(number % 7));
    for (int topic = 0; topic < 10; topic++) {
        int32_t size_mib = 100 << below(7);
        for (int32_t count = 6 + below(24); count > 0; count--) {
            add_group(3, plan.broker_count, (double)MIB * (size_mib + below(size_mib)));
        }
    }
    converge();
}

START_TEST(a_new_broker_gets_its_share_and_little_else_moves)
{
    for (unsigned number = 0; number < SEEDS / 5; number++) {
        double mean = 0;
        start_balanced(number);
        brokers[plan.broker_count] = (struct plan_broker){plan.broker_count};
        plan.broker_count++;
        for (int32_t b = 0; b < plan.broker_count; b++) {
            mean += bytes_on(b) / plan.broker_count;
        }
        REQUIRE(converge() <= 1.2 * mean);
        for (int32_t b = 0; b < plan.broker_count; b++) {
            REQUIRE(bytes_on(b) >= 0.9 * mean && bytes_on(b) <= 1.1 * mean);
        }
    }
}
END_TEST

START_TEST(fluctuating_sizes_start_no_rebalance)
{
    for (unsigned number = 0; number < SEEDS / 5; number++) {
        start_balanced(number);
        for (int32_t g = 0; g < plan.group_count; g++) {
            groups[g].bytes *= (90 + below(21)) / 100.0;
        }
        REQUIRE(step(PLAN_TRIGGER, MAX_GROUPS, &(double){0}) == 0);
    }
}
END_TEST

START_TEST(a_new_broker_gets_a_part_of_every_topic)
{
    start(0, 2);
    for (int g = 0; g < 120; g++) {
        add_group(1, 1, 0);
    }
    converge();
    for (int topic = 0; topic < 10; topic++) {
        int moved = 0;
        for (int p = 0; p < 12; p++) {
            moved += currents[12 * topic + p][0] == 1;
        }
        ck_assert_int_le(abs(moved - 6), 2);
    }
}
END_TEST

START_TEST(a_full_disk_sheds_replicas_and_gets_none_back)
{
    start(0, 3);
    for (int g = 0; g < 90; g++) {
        add_group(1, 3, 100.0 * MIB);
    }
    converge();
    brokers[0].disk_bytes = 4000.0 * MIB;
    brokers[0].foreign_bytes = 2000.0 * MIB;
    converge();
    ck_assert_double_eq(bytes_on(0), 1300.0 * MIB); /* 82.5 % */
}
END_TEST

START_TEST(busy_partitions_are_spread_unless_they_avoid_the_broker)
{
    start(0, 2);
    for (int g = 0; g < 100; g++) {
        add_group(1, 1, 100.0 * MIB)->writes = g < 10 ? 10.0 * MIB : 0;
        currents[g][0] = g / 50;
        groups[g].avoided = _i == 1 ? plan_broker_bit(1) : 0;
    }
    converge();
    ck_assert_double_eq(brokers[1].load[LOAD_WRITES], _i == 1 ? 0 : 50.0 * MIB);
    ck_assert_double_eq_tol(bytes_on(0), bytes_on(1), 250.0 * MIB);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("planner");
    TCase *cases = tcase_create("planner");
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, balancing_converges_and_then_makes_no_move);
    tcase_add_test(cases, balancing_converges_with_a_replica_in_the_preferred_rack);
    tcase_add_test(cases, a_whole_plan_leaves_nothing_to_do);
    tcase_add_test(cases, a_majority_is_in_one_rack_only_if_no_broker_can_help);
    tcase_add_test(cases, required_moves_keep_the_other_replicas_and_use_the_emptiest_racks);
    tcase_add_test(cases, a_new_broker_gets_its_share_and_little_else_moves);
    tcase_add_test(cases, fluctuating_sizes_start_no_rebalance);
    tcase_add_test(cases, a_new_broker_gets_a_part_of_every_topic);
    tcase_add_test(cases, a_full_disk_sheds_replicas_and_gets_none_back);
    tcase_add_loop_test(cases, busy_partitions_are_spread_unless_they_avoid_the_broker, 0, 2);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
