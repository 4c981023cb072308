/* Group configs, from the controller's command to the lookup in a cluster image. */
#include "broker/controller/group_change.h"

#include <stdio.h>
#include <string.h>

#include "broker/config/describe.h"
#include "broker/config/syntax/duration.h"
#include "broker/metadata/group_config.h"
#include "broker/metadata/group_config_table.h"
#include "messages/ottla_records.h"
#include "tests/unit/broker/controller/world.h"
#include "tests/unit/runner.h"

#define LOCK "share.record.lock.duration.ms"
#define RESET "share.auto.offset.reset"

static struct world world;

static void set_up(void)
{
    world_start(&world, SETTINGS("group.share.record.lock.duration.ms=20000", "node.id=1"));
}

static void tear_down(void)
{
    world_stop(&world);
}

/* A null value deletes the key. Returns the error code. */
static int alter(enum config_resource type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        view_text(key), value != NULL ? CONFIG_OPERATION_SET : CONFIG_OPERATION_DELETE,
        view_text(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        (int8_t)type, view_text(name), &config, 1};
    const struct incremental_alter_configs_request request = {&resource, 1};
    struct incremental_alter_configs_response response;
    ck_assert_int_eq(controller_incremental_alter_configs(&world.controller, &request, &world.arena,
                                                          &world.records, &response),
                     STATUS_OK);
    world_commit(&world);
    return response.responses[0].error_code;
}

static int set(const char *group, const char *key, const char *value)
{
    return alter(CONFIG_RESOURCE_GROUP, group, key, value);
}

static struct cluster_image *publish(const struct image *image)
{
    return cluster_image_new(image, &(struct cluster_broker){.id = 1});
}

static int64_t number_in(const struct image *image, const struct config *config, const char *group,
                         enum config_key key)
{
    struct cluster_image *cluster = publish(image);
    int64_t number = group_config_number(cluster, config, view_text(group), key);
    cluster_image_unref(cluster);
    return number;
}

static int64_t number(const char *group, enum config_key key)
{
    return number_in(world.image, world.config, group, key);
}

START_TEST(a_value_is_the_groups_else_the_brokers)
{
    struct cluster_image *before = publish(world.image);
    ck_assert_int_eq(set("g", LOCK, " +045000"), KAFKA_NONE);
    ck_assert(world.changes.brokers_changed);
    ck_assert_int_eq(set("g", "share.renew.acknowledge.enable", "FALSE"), KAFKA_NONE);
    struct cluster_image *after = publish(world.image);
    ck_assert_int_eq(number("h", GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS), 20000);
    ck_assert_int_eq(set("g", LOCK, NULL), KAFKA_NONE);
    ck_assert_int_eq(number("g", GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS), 20000);
    struct view group = VIEW_LITERAL("g");
    enum config_key renew = GROUP_CONFIG_SHARE_RENEW_ACKNOWLEDGE_ENABLE;
    ck_assert(view_is(
        group_config_text(after, world.config, group, GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS),
        "45000"));
    ck_assert(!group_config_bool(after, world.config, group, renew));
    ck_assert(group_config_bool(before, world.config, group, renew));
    cluster_image_unref(before);
    cluster_image_unref(after);
}
END_TEST

START_TEST(dynamic_broker_values_apply)
{
    const char *key = "group.share.assignment.interval.ms";
    world_add_brokers(&world, 2);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", key, "15001"), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "2", key, "2"), KAFKA_NONE);
    ck_assert_int_eq(number("g", GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS), 1000);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "1", key, "1"), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", key, "7"), KAFKA_NONE);
    ck_assert_int_eq(number("g", GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS), 1);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "1", key, NULL), KAFKA_NONE);
    ck_assert_int_eq(number("g", GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS), 7);
    ck_assert_int_eq(number("", CONFIG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS), 7);
}
END_TEST

START_TEST(a_snapshot_keeps_values_and_narrower_bounds_clamp_them)
{
    ck_assert_int_eq(set("g", LOCK, "60000"), KAFKA_NONE);
    struct world other;
    world_start(&other, SETTINGS("group.share.max.record.lock.duration.ms=40000"));
    image_snapshot(world.image, &other.records);
    world_commit(&other);
    enum config_key key = GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS;
    ck_assert_int_eq(number_in(other.image, world.config, "g", key), 60000);
    ck_assert_int_eq(number_in(other.image, other.config, "g", key), 40000);
    world_stop(&other);
}
END_TEST

START_TEST(invalid_values_change_nothing)
{
    static const char *const invalid[][2] = {
        {LOCK, "14999"},
        {LOCK, "60001"},
        {LOCK, "soon"},
        {RESET, "none"},
        {RESET, "by_duration:-PT1H"},
        {"errors.deadletterqueue.topic.name", "__dlq"},
        {"streams.assignor.name", "other"},
        {"streams.rack.aware.assignment.tags", "a,a"},
        {"unknown", "1"},
    };
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        ck_assert_int_eq(set("g", invalid[i][0], invalid[i][1]), KAFKA_INVALID_CONFIG);
    }
    char long_text[GROUP_CONFIG_MAX_TEXT_BYTES + 2] = "";
    memset(long_text, 'x', sizeof long_text - 1);
    ck_assert_int_eq(set("g", "errors.deadletterqueue.topic.name", long_text),
                     KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(set(long_text, RESET, "latest"), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(set("", RESET, "latest"), KAFKA_INVALID_REQUEST);
    ck_assert_uint_eq(record_table_count(image_group_configs(world.image)), 0);
}
END_TEST

START_TEST(the_heartbeat_interval_is_checked)
{
    world_stop(&world);
    world_start(&world, SETTINGS("group.consumer.min.session.timeout.ms=1"));
    ck_assert_int_eq(set("g", "consumer.session.timeout.ms", "5000"), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(set("g", "consumer.session.timeout.ms", "5001"), KAFKA_NONE);
    ck_assert_int_eq(set("g", "consumer.heartbeat.interval.ms", "5001"), KAFKA_INVALID_CONFIG);
}
END_TEST

START_TEST(the_number_of_values_is_bounded)
{
    for (int i = 0; i < GROUP_CONFIG_MAX_VALUES; i++) {
        char group[16];
        snprintf(group, sizeof group, "%06d", i);
        struct config_record record = {CONFIG_RESOURCE_GROUP, view_text(group), view_text(RESET),
                                       view_text("latest")};
        record_list_add(&world.records, &config_record_type, 0, &record);
    }
    world_commit(&world);
    ck_assert_int_eq(set("g", RESET, "latest"), KAFKA_POLICY_VIOLATION);
    ck_assert_int_eq(set("000001", RESET, "earliest"), KAFKA_NONE);
    ck_assert_int_eq(set("000001", RESET, NULL), KAFKA_NONE);
    ck_assert_int_eq(set("g", RESET, "latest"), KAFKA_NONE);
}
END_TEST

START_TEST(durations_are_read_as_in_java)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: invalid */
    } cases[] = {
        {"P1DT2H3M4.5S", 93784500},
        {"pt1h", 3600000},
        {"PT1H-1M", 3540000},
        {"-PT-1,25S", 1250},
        {"PT0S", 0},
        {"-PT1S", -1},
        {"P", -1},
        {"P1DT", -1},
        {"PT1M1H", -1},
        {"P1W", -1},
        {"PT1.5M", -1},
        {"", -1},
        {"P999999999999D", -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int64_t ms = 0;
        struct view text = arena_format(&world.arena, "by_duration:%s", cases[i].text);
        ck_assert_int_eq(config_by_duration_parse(text, &ms) ? ms : -1, cases[i].ms);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("group_change");
    TCase *tests = tcase_create("group_change");
    tcase_set_timeout(tests, 120);
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, a_value_is_the_groups_else_the_brokers);
    tcase_add_test(tests, dynamic_broker_values_apply);
    tcase_add_test(tests, a_snapshot_keeps_values_and_narrower_bounds_clamp_them);
    tcase_add_test(tests, invalid_values_change_nothing);
    tcase_add_test(tests, the_heartbeat_interval_is_checked);
    tcase_add_test(tests, the_number_of_values_is_bounded);
    tcase_add_test(tests, durations_are_read_as_in_java);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
