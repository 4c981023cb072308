/* The controller's commands for mirrors, and mirrors in a metadata snapshot. */
#include "broker/controller/mirrors.h"
#include "protocol/mirror.h"
#include "tests/unit/broker/controller/world.h"
#include "tests/unit/runner.h"

static struct world world;

static const struct mirror_record *mirror_of(const struct image *image)
{
    return mirror_image_find(image_mirrors(image), VIEW_LITERAL("m"));
}

static bool is_mirrored(const struct image *image)
{
    return mirror_image_topic(image_mirrors(image), world_topic(&world, "t")->id) != NULL;
}

static void alter(const char *operation, const char *source, const char *settings)
{
    struct alter_mirror_request request = alter_mirror_request_default;
    request.name = VIEW_LITERAL("m");
    request.operation = view_text(operation);
    request.source = view_text(source);
    request.settings = view_text(settings);
    ck_assert_int_eq(
        controller_alter_mirror(&world.controller, &request, 0, &world.arena, &world.records).error,
        KAFKA_NONE);
    world_commit(&world);
}

static int update(enum mirror_update kind, struct uuid revision)
{
    const struct update_mirror_request request = {VIEW_LITERAL("m"), revision, (int8_t)kind,
                                                  VIEW_LITERAL("t"), .partition_count = 2};
    struct update_mirror_response response;
    ck_assert_int_eq(controller_update_mirror(&world.controller, &request, 0, &world.arena,
                                              &world.records, &response),
                     STATUS_OK);
    world_commit(&world);
    return response.error_code;
}

static void set_up(void)
{
    world_start(&world, NO_SETTINGS);
    alter(MIRROR_CREATE, "source:9092", "secret");
    ck_assert_int_eq(update(MIRROR_SYNC_TOPIC, mirror_of(world.image)->revision), KAFKA_NONE);
}

static void tear_down(void)
{
    world_stop(&world);
}

START_TEST(a_snapshot_keeps_the_mirror_and_its_topics)
{
    struct image *copy = image_new(world.config);
    struct image_changes changes = {0};
    image_snapshot(world.image, &world.records);
    for (size_t i = 0; i < world.records.count; i++) {
        ck_assert_int_eq(image_apply(copy, record_list_get(&world.records, i), &changes),
                         STATUS_OK);
    }
    image_finish(copy, &changes);
    ck_assert(is_mirrored(copy) && view_is(mirror_of(copy)->settings, "secret"));
    image_changes_free(&changes);
    image_free(copy);
}
END_TEST

START_TEST(a_stale_coordinator_cannot_skip_the_aborts)
{
    alter(MIRROR_PROMOTE, NULL, "");
    struct uuid draining = mirror_of(world.image)->revision;
    ck_assert_int_eq(update(MIRROR_ADVANCE, draining), KAFKA_NONE);
    ck_assert_int_eq(update(MIRROR_ADVANCE, draining), KAFKA_INVALID_UPDATE_VERSION);
    ck_assert(is_mirrored(world.image));
    ck_assert_int_eq(update(MIRROR_ADVANCE, mirror_of(world.image)->revision), KAFKA_NONE);
    ck_assert(!is_mirrored(world.image) && mirror_of(world.image)->settings.length == 0);
}
END_TEST

START_TEST(a_new_source_does_not_get_the_old_credentials)
{
    alter(MIRROR_ALTER, NULL, "");
    ck_assert(view_is(mirror_of(world.image)->settings, "secret"));
    alter(MIRROR_ALTER, "other:9092", "");
    ck_assert_uint_eq(mirror_of(world.image)->settings.length, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("mirrors");
    TCase *cases = tcase_create("mirrors");
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, a_snapshot_keeps_the_mirror_and_its_topics);
    tcase_add_test(cases, a_stale_coordinator_cannot_skip_the_aborts);
    tcase_add_test(cases, a_new_source_does_not_get_the_old_credentials);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
