/* Live records written once more: a replay that begins where the log may begin then has all that
 * the machine has, whatever was under way meanwhile. */
#include <stdio.h>
#include <string.h>

#include "broker/coordinator/group/coordinator.h"
#include "messages/delete_groups.h"
#include "messages/offset_commit.h"
#include "tests/unit/broker/coordinator/group/harness.h"
#include "tests/unit/runner.h"

enum { MANY = 5000, PARTITIONS = MANY };

static void start(struct harness *harness)
{
    harness_start(harness);
    harness_add_topic(harness, "t", PARTITIONS);
}

/* A commit on its way: the last `count` partitions up to `end`, each at this offset. */
static void commit(struct harness *harness, const char *group, int32_t end, int32_t count,
                   int64_t offset)
{
    static struct offset_commit_request_offset_commit_request_partition partitions[PARTITIONS];
    struct harness_request *request = harness_request_new(harness, "c", API_OFFSET_COMMIT, 9);
    for (int32_t i = 0; i < count; i++) {
        partitions[i] = offset_commit_request_offset_commit_request_partition_default;
        partitions[i].partition_index = end - count + i;
        partitions[i].committed_offset = offset;
        partitions[i].committed_leader_epoch = 7;
        partitions[i].committed_metadata = view_text("noted");
    }
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = view_text("t"), .partitions = partitions, .partitions_count = count};
    struct offset_commit_request message = offset_commit_request_default;
    message.group_id = view_text(group);
    message.topics = &topic;
    message.topics_count = 1;
    harness_send(harness, request, "c", &message);
}

static void require_same(const struct harness *harness)
{
    struct buffer why = {0};
    bool is_same = harness_is_same(harness, &why);
    ck_assert_msg(is_same, "%.*s", (int)why.length, (const char *)why.data);
    buffer_free(&why);
}

static bool says(const struct harness *harness, const char *line)
{
    struct buffer text = {0};
    coordinator_dump_durable(harness->machine, &text);
    bool found = memmem(text.data, text.length, line, strlen(line)) != NULL;
    buffer_free(&text);
    return found;
}

START_TEST(the_log_is_cut_to_what_is_live)
{
    struct harness harness;
    start(&harness);
    for (int i = 0; i < 100; i++) {
        harness.now_ms += 10;
        commit(&harness, i % 2 == 0 ? "a" : "b", 4, 4, i);
        harness_commit_all(&harness);
    }
    ck_assert_uint_eq(harness.log_count, 400);
    harness_renew(&harness);
    ck_assert_uint_eq(harness.log_start, 0); /* nothing goes before all is committed again */
    harness_commit_all(&harness);
    ck_assert_uint_eq(harness.log_start, 400);
    ck_assert_uint_eq(harness.log_count, 408);
    require_same(&harness);
    ck_assert(says(&harness, "0 = 99 epoch 7 committed_ms 1000"));
    harness_stop(&harness);
}
END_TEST

START_TEST(a_commit_under_way_is_not_overwritten)
{
    struct harness harness;
    start(&harness);
    commit(&harness, "g", 2, 2, 5);
    harness_commit_all(&harness);
    commit(&harness, "g", 1, 1, 6);
    harness_renew(&harness);
    commit(&harness, "g", 2, 1, 7);
    if (_i == 0) {
        harness_commit_one(&harness);
    } else {
        harness_fail_one(&harness, KAFKA_NOT_ENOUGH_REPLICAS); /* the old one is live after all */
    }
    harness_commit_all(&harness);
    ck_assert_uint_eq(harness.log_start, 2);
    require_same(&harness);
    ck_assert(says(&harness, _i == 0 ? "0 = 6 " : "0 = 5 "));
    ck_assert(says(&harness, "1 = 7 "));
    harness_stop(&harness);
}
END_TEST

static size_t largest_batch;
static int batches;

static void measure(struct harness *harness, const struct coordinator_batch *batch)
{
    size_t bytes = 0;
    for (size_t i = 0; i < batch->count; i++) {
        bytes += batch->records[i].key.length + batch->records[i].value.length;
    }
    (void)harness;
    largest_batch = bytes > largest_batch ? bytes : largest_batch;
    batches++;
}

/* Others commit between the batches. */
START_TEST(much_is_renewed_in_several_batches)
{
    struct harness harness;
    start(&harness);
    char groups[4][8];
    for (int i = 0; i < 4; i++) {
        snprintf(groups[i], sizeof groups[i], "g%d", i);
        commit(&harness, groups[i], MANY, MANY, i);
        harness_commit_all(&harness);
    }
    uint64_t live = coordinator_live_bytes(harness.machine);
    harness.on_append = measure;
    harness_renew(&harness);
    for (int32_t i = 1; harness.renews; i++) {
        ck_assert(harness_commit_one(&harness));
        harness.on_append = NULL;
        commit(&harness, groups[i % 4], i % MANY + 1, 1, 100 + i);
        harness.on_append = measure;
    }
    harness_commit_all(&harness);
    ck_assert_int_ge(batches, 4);
    ck_assert_uint_le(largest_batch, 256 * 1024);
    ck_assert_uint_ge(live, (uint64_t)4 * MANY * 50);
    ck_assert_uint_eq(harness.log_start, 4 * MANY);
    require_same(&harness);
    harness_stop(&harness);
}
END_TEST

static void delete_group(struct harness *harness, const char *group)
{
    struct harness_request *request = harness_request_new(harness, "d", API_DELETE_GROUPS, 2);
    struct view name = view_text(group);
    struct delete_groups_request message = {.groups_names = &name, .groups_names_count = 1};
    harness_send(harness, request, "d", &message);
}

START_TEST(the_group_that_is_next_may_go)
{
    struct harness harness;
    start(&harness);
    commit(&harness, "first", 2, 2, 5);
    commit(&harness, "second", 2, 2, 6);
    harness_commit_all(&harness);
    delete_group(&harness, "first");
    harness_renew(&harness); /* the first round is over, the second begins with the first group */
    harness_commit_all(&harness);
    ck_assert_uint_eq(harness.log_start, 4);
    ck_assert(!says(&harness, "first") && says(&harness, "second"));
    require_same(&harness);
    harness_stop(&harness);
}
END_TEST

START_TEST(a_renewal_that_fails_cuts_nothing)
{
    struct harness harness;
    start(&harness);
    commit(&harness, "g", 2, 2, 5);
    harness_commit_all(&harness);
    harness_renew(&harness);
    harness_fail_one(&harness, KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_int_eq(coordinator_renewal(harness.machine), RENEWAL_NONE);
    ck_assert(list_is_empty(&harness.batches));
    ck_assert_uint_eq(harness.log_start, 0);
    harness_renew(&harness);
    harness_restart(&harness); /* and so does one whose leader goes */
    ck_assert_int_eq(coordinator_renewal(harness.machine), RENEWAL_NONE);
    require_same(&harness);
    harness_renew(&harness);
    harness_commit_all(&harness);
    ck_assert_uint_eq(harness.log_start, 2);
    require_same(&harness);
    harness_stop(&harness);
}
END_TEST

START_TEST(an_empty_machine_needs_no_log)
{
    struct harness harness;
    start(&harness);
    harness_renew(&harness);
    ck_assert_int_eq(coordinator_renewal(harness.machine), RENEWAL_DONE);
    ck_assert(list_is_empty(&harness.batches));
    ck_assert_uint_eq(coordinator_live_bytes(harness.machine), 0);
    harness_stop(&harness);
}
END_TEST

/* Replays one offset in an open transaction of producer 9. */
static void hold_offset(struct harness *harness)
{
    static const uint8_t key[] = {0, 1, 0, 1, 'g', 0, 1, 't', 0, 0, 0, 0};
    static const uint8_t value[] = {0, 3, 0, 0, 0, 0, 0, 0, 0, 42, 0, 0,
                                    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
    harness_resign(harness);
    coordinator_replay_transactional(harness->machine, 9, (struct view){key, sizeof key},
                                     (struct view){value, sizeof value});
    coordinator_loaded(harness->machine, harness->now_ms);
}

START_TEST(what_a_transaction_holds_is_kept)
{
    struct harness harness;
    start(&harness);
    hold_offset(&harness);
    harness_renew(&harness);
    ck_assert_int_eq(coordinator_renewal(harness.machine), RENEWAL_NONE);
    coordinator_replay_marker(harness.machine, 9, true);
    ck_assert(says(&harness, "0 = 42 "));
    harness_renew(&harness);
    harness_commit_all(&harness);
    ck_assert_int_eq(coordinator_renewal(harness.machine), RENEWAL_DONE);
    require_same(&harness);
    harness_stop(&harness);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("renewal");
    TCase *all = tcase_create("all");
    tcase_set_timeout(all, 60);
    tcase_add_test(all, the_log_is_cut_to_what_is_live);
    tcase_add_loop_test(all, a_commit_under_way_is_not_overwritten, 0, 2);
    tcase_add_test(all, much_is_renewed_in_several_batches);
    tcase_add_test(all, the_group_that_is_next_may_go);
    tcase_add_test(all, a_renewal_that_fails_cuts_nothing);
    tcase_add_test(all, an_empty_machine_needs_no_log);
    tcase_add_test(all, what_a_transaction_holds_is_kept);
    suite_add_tcase(suite, all);
    return run_suite(suite);
}
