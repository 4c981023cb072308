/* New partitions stop at the limits of the cluster, of a broker and of the metadata's size. */
#include <string.h>

#include "messages/errors.h"
#include "tests/unit/broker/controller/world.h"
#include "tests/unit/runner.h"

static struct world world;
static struct view message;

static void tear_down(void)
{
    world_stop(&world);
}

/* The error of the last of `count` topics in one request. */
static int16_t create(int count, int32_t partitions, int16_t replication)
{
    static int number;
    struct create_topics_request request = create_topics_request_default;
    struct create_topics_response response;
    request.topics = arena_take(&world.arena, (size_t)count, sizeof *request.topics);
    request.topics_count = count;
    for (int i = 0; i < count; i++) {
        request.topics[i] = (struct create_topics_request_creatable_topic){
            arena_format(&world.arena, "t%d", number++), partitions, replication};
    }
    ck_assert_int_eq(controller_create_topics(&world.controller, &request, 7, &world.arena,
                                              &world.records, &response),
                     STATUS_OK);
    world_commit(&world);
    message = response.topics[count - 1].error_message;
    return response.topics[count - 1].error_code;
}

static int16_t grow(const char *name, int32_t count)
{
    struct create_partitions_request_create_partitions_topic topic = {view_text(name), count,
                                                                      .assignments_count = -1};
    struct create_partitions_request request = {.topics = &topic, .topics_count = 1};
    struct create_partitions_response response;
    ck_assert_int_eq(controller_create_partitions(&world.controller, &request, &world.arena,
                                                  &world.records, &response),
                     STATUS_OK);
    world_commit(&world);
    return response.results->error_code;
}

static bool message_has(const char *text)
{
    return memmem(message.data, message.length, text, strlen(text)) != NULL;
}

START_TEST(a_cluster_has_a_max_of_partitions)
{
    world_start(&world, SETTINGS("ottla.partitions.max=10"));
    world_create(&world, "first", 2, 1);
    ck_assert_int_eq(create(3, 3, 1), KAFKA_POLICY_VIOLATION);
    ck_assert(message_has("11 partitions, but ottla.partitions.max is 10"));
    ck_assert_int_eq(image_partition_count(world.image), 8);
    ck_assert_int_eq(grow("first", 5), KAFKA_POLICY_VIOLATION);
    ck_assert_int_eq(grow("first", 4), KAFKA_NONE);
}
END_TEST

START_TEST(a_broker_has_a_max_of_replicas)
{
    world_start(&world,
                SETTINGS("ottla.partitions.per.broker.max=4", "ottla.topic.partition.groups=3"));
    world_add_brokers(&world, 3);
    world_create(&world, "first", 3, 2);
    ck_assert_int_eq(grow("first", 6), KAFKA_NONE);
    ck_assert_int_eq(create(1, 1, 1), KAFKA_POLICY_VIOLATION);
    ck_assert(message_has("replicas of 5 partitions"));
}
END_TEST

START_TEST(a_deleted_topic_frees_its_replicas)
{
    world_start(&world, SETTINGS("ottla.partitions.per.broker.max=4"));
    world_add_brokers(&world, 3);
    world_create(&world, "first", 4, 3);
    ck_assert_int_eq(create(1, 1, 1), KAFKA_POLICY_VIOLATION);
    const struct remove_topic_record removal = {world_topic(&world, "first")->id};
    record_list_add(&world.records, &remove_topic_record_type, 0, &removal);
    world_commit(&world);
    ck_assert_int_eq(image_total_replica_count(world.image), 0);
    ck_assert_int_eq(create(1, 4, 3), KAFKA_NONE);
}
END_TEST

START_TEST(the_parts_of_a_snapshot_are_bounded_and_add_up_to_it)
{
    enum { PART_BYTES = 4096 };
    struct record_list whole = {0};
    struct snapshot_cursor cursor = {0};
    size_t count = 0;
    world_start(&world, SETTINGS("journal.size.bytes=33554432"));
    world_add_brokers(&world, 3);
    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq(create(1000, 1, 3), KAFKA_NONE);
        arena_free(&world.arena);
    }
    image_snapshot(world.image, &whole);
    for (bool is_last = false; !is_last;) {
        struct record_list part = {0};
        is_last = image_snapshot_part(world.image, &cursor, PART_BYTES, &part);
        ck_assert_uint_lt(part.bytes.length, (size_t)2 * PART_BYTES);
        for (size_t i = 0; i < part.count; i++) {
            ck_assert(view_equal(record_list_get(&part, i), record_list_get(&whole, count++)));
        }
        record_list_free(&part);
    }
    ck_assert_uint_eq(count, whole.count);
    record_list_free(&whole);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("capacity");
    TCase *tests = tcase_create("capacity");
    tcase_add_checked_fixture(tests, NULL, tear_down);
    tcase_add_test(tests, a_cluster_has_a_max_of_partitions);
    tcase_add_test(tests, a_broker_has_a_max_of_replicas);
    tcase_add_test(tests, a_deleted_topic_frees_its_replicas);
    tcase_add_test(tests, the_parts_of_a_snapshot_are_bounded_and_add_up_to_it);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
