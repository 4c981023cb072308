/* A finished move starts the next one of the same plan, unless the cluster has changed. */
#include "features/balance/commands.h"
#include "messages/ottla_records.h"
#include "tests/unit/broker/controller/world.h"
#include "tests/unit/runner.h"

enum { PARTITIONS = 200, AT_ONCE = 64 };

static struct world world;
static struct samples samples;
static struct move_queue queue;

/* Plans a second replica for each partition of a topic on broker 1. */
static void set_up(void)
{
    world_start(&world, SETTINGS("ottla.topic.partition.groups=200"));
    world_add_brokers(&world, 1);
    world_create(&world, "t", PARTITIONS, 1);
    world_add_brokers(&world, 2);
    requests_set(world.image, REQUEST_FACTOR, requests_topic(world_topic(&world, "t")->id).text, 2,
                 &world.records);
    world_commit(&world);
    samples_begin(&samples, world.image);
    samples_end(&samples);
    for (size_t i = 0; i < samples.group_count; i++) {
        samples.groups[i].round = samples.round;
    }
    samples_broker(&samples, 1, 0)->round = samples.round;
    samples_broker(&samples, 2, 0)->round = samples.round;
    struct model model = model_build(world.image, &samples, &world.arena, 0);
    ck_assert(balance_step(&model, &samples, &queue, &world.records));
    world_commit(&world);
}

static void tear_down(void)
{
    move_queue_clear(&queue);
    samples_free(&samples);
    world_stop(&world);
}

/* Ends the running moves, lets the queue go on, and returns how many there were. */
static int finish_moves(void)
{
    const struct topic_image *topic = world_topic(&world, "t");
    int count = 0;
    ck_assert(!move_queue_is_due(&queue, world.image));
    for (const struct partition_group *group = topic->groups; group < topic->groups + PARTITIONS;
         group++) {
        if (partition_group_moves(group)) {
            controller_end_move(&world.controller, topic->id, group->id,
                                partition_group_move(group), &world.records);
            count++;
        }
    }
    world_commit(&world);
    if (move_queue_is_due(&queue, world.image)) {
        move_queue_advance(&queue, world.image, &samples, 0, &world.records);
        world_commit(&world);
    }
    return count;
}

START_TEST(one_plan_makes_all_moves)
{
    for (int i = 0; i < PARTITIONS / AT_ONCE; i++) {
        ck_assert_int_eq(finish_moves(), AT_ONCE);
    }
    ck_assert_int_eq(finish_moves(), PARTITIONS % AT_ONCE);
    ck_assert_int_eq(model_settled_factor(world_topic(&world, "t")), 2);
}
END_TEST

START_TEST(a_new_broker_ends_the_plan)
{
    world_add_brokers(&world, 3);
    ck_assert_int_eq(finish_moves(), AT_ONCE);
    ck_assert_int_eq(finish_moves(), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("move_queue");
    TCase *tests = tcase_create("move_queue");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, one_plan_makes_all_moves);
    tcase_add_test(tests, a_new_broker_ends_the_plan);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
