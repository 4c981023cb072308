/* The planner of drains and rebalances, on seeded random clusters and on small examples. */
#include <assert.h>
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "client/admin/plans/balance.h"
#include "tests/unit/runner.h"

enum { SEEDS = 300, MAX_BROKERS = 9 };

/* Broker ids are their indexes. */
struct world {
    struct arena arena;
    struct cluster_placement placement;
    unsigned seed;
};

static int32_t below(struct world *world, int32_t limit)
{
    assert(limit > 0);
    return rand_r(&world->seed) % limit;
}

static void add_brokers(struct world *world, int32_t count, int32_t racks)
{
    static const char *const names[] = {NULL, "a", "b", "c"};
    array_arena_init(&world->arena);
    for (int32_t id = 0; id < count; id++) {
        *ARRAY_PUSH(&world->arena, world->placement.brokers) =
            (struct placed_broker){id, names[below(world, racks)]};
    }
}

/* A topic on random brokers below `brokers`. */
static void add_topic(struct world *world, int32_t groups, int32_t group_size, int32_t factor,
                      int32_t brokers)
{
    const char *topic = text_format(&world->arena, "t%d", world->placement.groups.count);
    for (int32_t g = 0; g < groups; g++) {
        struct placed_group group = {topic};
        for (int32_t p = 0; p < group_size; p++) {
            ints_add(&world->arena, &group.partitions, g + p * groups);
        }
        while (group.replicas.count < factor) {
            int32_t id = below(world, brokers);
            if (!ints_contain(group.replicas, id)) {
                ints_add(&world->arena, &group.replicas, id);
            }
        }
        *ARRAY_PUSH(&world->arena, world->placement.groups) = group;
    }
}

static void make_random(struct world *world)
{
    int32_t count = 1 + below(world, MAX_BROKERS);
    add_brokers(world, count, 1 + below(world, 4));
    EACH(broker, world->placement.brokers) {
        broker->is_fenced = below(world, 10) == 0;
        broker->is_cordoned = below(world, 10) == 0;
    }
    for (int32_t topics = below(world, 12); topics > 0; topics--) {
        int32_t used = 1 + below(world, count);
        int32_t factor = 1 + below(world, used < 3 ? used : 3);
        int32_t groups = 1 + below(world, 20);
        add_topic(world, groups, below(world, 4) == 0 ? 3 : 1, factor, used);
    }
}

static int32_t count_racks(struct world *world, struct ints replicas)
{
    struct strings racks = {0};
    EACH(id, replicas) {
        const char *rack = world->placement.brokers.items[*id].rack;
        strings_add(&world->arena, &racks, rack != NULL ? rack : "");
    }
    strings_sort_unique(&racks);
    return racks.count;
}

static bool is_same(struct ints a, struct ints b)
{
    return a.count == b.count && memcmp(a.items, b.items, (size_t)a.count * sizeof *a.items) == 0;
}

static struct ints planned(struct planned_moves moves, const struct placed_group *group,
                           int32_t partition)
{
    const struct planned_move *move =
        ADMIN_FIND(moves, ((struct topic_partition){group->topic, partition}));
    ck_assert(move == NULL ||
              (is_same(move->current, group->replicas) && !is_same(move->current, move->replicas)));
    return move != NULL ? move->replicas : group->replicas;
}

/* Checks the rules of every plan, and applies it. Returns the number of copied replicas. */
static int32_t apply(struct world *world, struct planned_moves moves)
{
    int32_t copies = 0;
    EACH(group, world->placement.groups) {
        struct ints after = planned(moves, group, group->partitions.items[0]);
        EACH(partition, group->partitions) {
            ck_assert(is_same(planned(moves, group, *partition), after));
        }
        ck_assert_int_eq(after.count, group->replicas.count);
        EACH(id, after) {
            const struct placed_broker *broker = &world->placement.brokers.items[*id];
            bool is_new = !ints_contain(group->replicas, *id);
            ck_assert(!ints_contain((struct ints){after.items, (int32_t)(id - after.items)}, *id));
            ck_assert(!is_new || !broker->is_fenced);
            ck_assert(!broker->is_cordoned || is_same(after, group->replicas));
            copies += is_new * group->partitions.count;
        }
        group->replicas = after;
    }
    return copies;
}

static int32_t load_of(const struct world *world, int32_t id, bool as_leader)
{
    int32_t load = 0;
    EACH(group, world->placement.groups) {
        bool has = as_leader ? group->replicas.items[0] == id : ints_contain(group->replicas, id);
        load += has * group->partitions.count;
    }
    return load;
}

/* The brokers that can hold the group after a drain: `kept` of its own, and the open ones. */
static struct ints candidates(struct world *world, const struct placed_group *group,
                              struct ints drained, struct ints *kept)
{
    struct ints all = {0};
    *kept = (struct ints){0};
    EACH(broker, world->placement.brokers) {
        bool has = ints_contain(group->replicas, broker->id);
        if (ints_contain(drained, broker->id) || broker->is_cordoned) {
            continue;
        }
        if (has || !broker->is_fenced) {
            ints_add(&world->arena, &all, broker->id);
        }
        if (has) {
            ints_add(&world->arena, kept, broker->id);
        }
    }
    return all;
}

/* Returns whether the group can be drained. */
static bool check_drained(struct world *world, const struct placed_group *group,
                          struct ints drained, const struct planned_moves *moves)
{
    struct ints kept;
    struct ints all = candidates(world, group, drained, &kept);
    bool must_move = false;
    EACH(id, drained) {
        must_move |= ints_contain(group->replicas, *id);
    }
    if (moves == NULL) {
        return !must_move || all.count >= group->replicas.count;
    }
    struct ints after = planned(*moves, group, group->partitions.items[0]);
    ck_assert_int_eq(!is_same(after, group->replicas), must_move);
    if (must_move) {
        EACH(id, after) {
            ck_assert(ints_contain(all, *id));
        }
        EACH(id, kept) {
            ck_assert(ints_contain(after, *id));
        }
        int32_t reachable = count_racks(world, kept) + after.count - kept.count;
        int32_t existing = count_racks(world, all);
        ck_assert_int_eq(count_racks(world, after), reachable < existing ? reachable : existing);
    }
    return true;
}

START_TEST(a_drain_moves_only_what_it_must_into_the_most_racks)
{
    struct world world = {.seed = (unsigned)_i};
    struct ints drained = {0};
    struct planned_moves moves;
    make_random(&world);
    for (int32_t count = 1 + below(&world, 2); count > 0; count--) {
        ints_add(&world.arena, &drained, below(&world, world.placement.brokers.count));
    }
    struct failure failure = admin_plan_drain(&world.arena, &world.placement, drained, &moves);
    bool is_possible = true;
    EACH(group, world.placement.groups) {
        is_possible &= check_drained(&world, group, drained, failure.code == 0 ? &moves : NULL);
    }
    ck_assert_int_eq(failure.code, is_possible ? KAFKA_NONE : KAFKA_INVALID_REPLICATION_FACTOR);
    apply(&world, moves);
    arena_free(&world.arena);
}
END_TEST

START_TEST(a_rebalance_keeps_the_racks_and_leaves_nothing_to_do)
{
    struct world world = {.seed = (unsigned)_i};
    make_random(&world);
    struct planned_moves moves = admin_plan_rebalance(&world.arena, &world.placement);
    EACH(move, moves) {
        ck_assert_int_ge(count_racks(&world, move->replicas), count_racks(&world, move->current));
        EACH(id, move->current) {
            ck_assert(!world.placement.brokers.items[*id].is_fenced);
        }
    }
    apply(&world, moves);
    ck_assert_int_eq(admin_plan_rebalance(&world.arena, &world.placement).count, 0);
    arena_free(&world.arena);
}
END_TEST

START_TEST(without_racks_a_rebalance_is_even_with_the_fewest_copies)
{
    struct world world = {.seed = (unsigned)_i};
    int32_t count = 3 + below(&world, MAX_BROKERS - 2);
    int32_t groups = 100 + below(&world, 100);
    add_brokers(&world, count, 1);
    add_topic(&world, groups, 1, 3, 3 + below(&world, count - 2));
    int32_t low = 3 * groups / count;
    int32_t high = (3 * groups + count - 1) / count;
    int32_t excess = 0;
    int32_t lack = 0;
    for (int32_t id = 0; id < count; id++) {
        int32_t load = load_of(&world, id, false);
        excess += load > high ? load - high : 0;
        lack += load < low ? low - load : 0;
    }
    int32_t copies = apply(&world, admin_plan_rebalance(&world.arena, &world.placement));
    ck_assert_int_eq(copies, excess > lack ? excess : lack);
    for (int32_t id = 0; id < count; id++) {
        ck_assert_int_ge(load_of(&world, id, false), low);
        ck_assert_int_le(load_of(&world, id, false), high);
        ck_assert_int_le(abs(load_of(&world, id, true) - groups / count), 1);
    }
    arena_free(&world.arena);
}
END_TEST

START_TEST(a_new_broker_gets_a_part_of_every_topic)
{
    struct world world = {0};
    add_brokers(&world, 2, 1);
    for (int topic = 0; topic < 10; topic++) {
        add_topic(&world, 12, 1, 1, 1);
    }
    apply(&world, admin_plan_rebalance(&world.arena, &world.placement));
    for (int topic = 0; topic < 10; topic++) {
        int moved = 0;
        for (int p = 0; p < 12; p++) {
            moved += world.placement.groups.items[12 * topic + p].replicas.items[0] == 1;
        }
        ck_assert_int_le(abs(moved - 6), 2);
    }
    arena_free(&world.arena);
}
END_TEST

START_TEST(an_unregistered_broker_can_be_drained_while_it_has_replicas)
{
    struct world world = {0};
    struct planned_moves moves;
    int32_t id = 3;
    add_brokers(&world, 3, 1);
    add_topic(&world, 40, 1, 2, 4);
    struct ints drained = {&id, 1};
    int32_t held = load_of(&world, id, false);
    ck_assert_int_eq(admin_plan_drain(&world.arena, &world.placement, drained, &moves).code, 0);
    ck_assert_int_eq(apply(&world, moves), held);
    ck_assert_int_le(abs(load_of(&world, 0, false) - load_of(&world, 1, false)), 2);
    struct failure failure = admin_plan_drain(&world.arena, &world.placement, drained, &moves);
    ck_assert_int_eq(failure.code, KAFKA_BROKER_ID_NOT_REGISTERED);
    ck_assert_str_eq(failure.message, "Broker 3 is not registered.");
    arena_free(&world.arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_balance");
    TCase *cases = tcase_create("balance");
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_drain_moves_only_what_it_must_into_the_most_racks, 0, SEEDS);
    tcase_add_loop_test(cases, a_rebalance_keeps_the_racks_and_leaves_nothing_to_do, 0, SEEDS);
    tcase_add_loop_test(cases, without_racks_a_rebalance_is_even_with_the_fewest_copies, 0, SEEDS);
    tcase_add_test(cases, a_new_broker_gets_a_part_of_every_topic);
    tcase_add_test(cases, an_unregistered_broker_can_be_drained_while_it_has_replicas);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
