/* The shared file of checkpoints under power cuts, failed calls, corruption and a full disk. */
#include <inttypes.h>

#include "base/log.h"
#include "storage/checkpoint_store.h"
#include "tests/unit/storage/sim_log.h"

#define GROUPS_PATH "/data/groups"
#define FIRST GROUPS_PATH "/" CHECKPOINT_STORE_NAME
#define COPY GROUPS_PATH "/" CHECKPOINT_STORE_COPY_NAME

/* Unlike ck_assert, these make no system call when they pass. */
#define REQUIRE(condition) \
    ((condition) ? (void)0 : ck_abort_msg("round %" PRIu64 ": %s", run.round, #condition))
#define OK(call) REQUIRE((call) == STATUS_OK)

enum { GROUPS = 4, SEEDS = 8 };

/* An index of 0 stands for no checkpoint. */
static struct {
    uint64_t round;
    struct checkpoint_store *store;
    uint64_t next_index;
    uint64_t done[GROUPS];  /* by the last call that succeeded */
    uint64_t tried[GROUPS]; /* by the last call */
} run;

static void start(uint64_t round)
{
    struct sim_log unused;
    if (run.store != NULL) {
        checkpoint_store_free(run.store);
    }
    sim_log_start(&unused, round);
    memset(&run, 0, sizeof run);
    run.round = round;
    run.store = checkpoint_store_new(GROUPS_PATH);
}

static void reopen(void)
{
    checkpoint_store_free(run.store);
    run.store = checkpoint_store_new(GROUPS_PATH);
}

static void cut_power(bool keeps_page_cache)
{
    sim_disk_crash();
    if (keeps_page_cache) {
        sim_disk_keep();
    }
    sim_disk_restart();
    reopen();
}

static enum status write_groups(unsigned from, unsigned to, bool shares)
{
    struct checkpoint checkpoints[GROUPS];
    const struct checkpoint *list[GROUPS];
    for (unsigned group = from; group < to; group++) {
        run.tried[group] = ++run.next_index;
        checkpoints[group] = (struct checkpoint){group, run.tried[group], 1};
        list[group - from] = &checkpoints[group];
    }
    enum status status = checkpoint_store_write(run.store, list, to - from, shares);
    for (unsigned group = from; group < to && status == STATUS_OK; group++) {
        run.done[group] = run.tried[group];
    }
    return status;
}

static enum status remove_group(uint64_t group)
{
    run.tried[group] = 0;
    enum status status = checkpoint_store_remove(run.store, &group, 1);
    run.done[group] = status == STATUS_OK ? 0 : run.done[group];
    return status;
}

static enum status read_index(uint64_t group, uint64_t *index)
{
    struct checkpoint checkpoint;
    enum status status = checkpoint_store_read(run.store, group, &checkpoint);
    *index = checkpoint.index;
    checkpoint_free(&checkpoint);
    return status;
}

static void check_groups(void)
{
    for (unsigned group = 0; group < GROUPS; group++) {
        uint64_t index;
        enum status status = read_index(group, &index);
        REQUIRE(status == STATUS_OK || status == STATUS_NOT_FOUND);
        REQUIRE(index == run.done[group] || index == run.tried[group]);
    }
}

/* o: files of their own. s: shared. 1: group 1 alone. x: group 2 is removed. r: a new process. */
static enum status play(const char *script)
{
    enum status status = STATUS_OK;
    for (; *script != '\0' && status == STATUS_OK; script++) {
        if (*script == 'r') {
            reopen();
        } else if (*script == 'x') {
            status = remove_group(2);
        } else {
            status =
                *script == '1' ? write_groups(1, 2, true) : write_groups(0, GROUPS, *script == 's');
        }
    }
    return status;
}

static const char script[] = "os1sxr1soxs";

/* A second failure follows while the next process writes. */
START_TEST(a_power_cut_keeps_each_completed_write_and_removal)
{
    bool has_crashed = true;
    uint64_t round = 0;
    for (; has_crashed; round++) {
        start(round);
        sim_disk_crash_after((int64_t)(round / SEEDS));
        has_crashed = play(script) != STATUS_OK;
        cut_power(round % SEEDS == 0);
        check_groups();
        OK(play("s"));
        sim_disk_crash_after((int64_t)(round % SEEDS));
        REQUIRE(play("s") == STATUS_OK || sim_disk_crashed());
        cut_power(false);
        check_groups();
    }
    ck_assert_uint_gt(round / SEEDS, 50);
}
END_TEST

START_TEST(a_write_after_a_failed_call_is_durable)
{
    bool has_failed = true;
    uint64_t call = 1;
    for (; has_failed; call++) {
        start(call);
        sim_disk_fail_call(call);
        enum status status = play(script);
        has_failed = sim_disk_has_failed_call();
        REQUIRE(status == STATUS_OK || (status == STATUS_IO && has_failed));
        sim_disk_fail_call(0);
        OK(play("ss"));
        cut_power(false);
        check_groups();
        REQUIRE(sim_disk_lose_file(call % 2 == 0 ? FIRST : COPY));
        reopen();
        check_groups();
    }
    ck_assert_uint_gt(call, 50);
}
END_TEST

/* The next process finds the page cache as the failed call has left it. */
START_TEST(what_a_start_has_read_survives_a_power_cut)
{
    bool has_failed = true;
    uint64_t round = SEEDS;
    for (; has_failed; round++) {
        start(round);
        sim_disk_fail_call(round / SEEDS);
        enum status status = play("s1xr1s");
        has_failed = sim_disk_has_failed_call();
        REQUIRE(status == STATUS_OK || has_failed);
        sim_disk_fail_call(0);
        reopen();
        checkpoint_store_recover(run.store);
        for (unsigned group = 1; group < GROUPS; group++) {
            status = read_index(group, &run.done[group]);
            REQUIRE(status == STATUS_OK || status == STATUS_NOT_FOUND);
        }
        cut_power(false);
        check_groups();
    }
    ck_assert_uint_gt(round / SEEDS, 30);
}
END_TEST

START_TEST(a_start_on_a_full_disk_reads_the_checkpoints)
{
    start(1);
    OK(play("ssr"));
    sim_disk_set_capacity(1);
    checkpoint_store_recover(run.store);
    check_groups();
}
END_TEST

START_TEST(a_start_uses_no_checkpoint_before_it_is_durable)
{
    uint64_t index;
    start(1);
    OK(play("ssr"));
    sim_disk_set_failing(true);
    checkpoint_store_recover(run.store);
    ck_assert_int_eq(read_index(1, &index), STATUS_IO);
    sim_disk_set_failing(false);
    check_groups();
}
END_TEST

START_TEST(any_damage_to_one_file_loses_nothing)
{
    const char *path = _i == 0 ? FIRST : COPY;
    uint64_t size = 1;
    for (uint64_t at = 0; at < size; at++) {
        start(at);
        OK(play("ss1x"));
        size = sim_disk_file_size(path);
        REQUIRE(sim_disk_flip(path, at, (unsigned)(at % 8)));
        reopen();
        check_groups();
        OK(play("1"));
        REQUIRE(sim_disk_lose_file(_i == 0 ? COPY : FIRST)); /* the write has mended the other */
        reopen();
        check_groups();
    }
    ck_assert_uint_gt(size, 300);
}
END_TEST

START_TEST(a_start_mends_the_corrupt_file_without_a_write)
{
    start(0);
    OK(play("ss1x"));
    REQUIRE(sim_disk_flip(_i == 0 ? FIRST : COPY, 5, 1));
    reopen();
    checkpoint_store_recover(run.store);
    check_groups();
    REQUIRE(sim_disk_lose_file(_i == 0 ? COPY : FIRST));
    reopen();
    check_groups();
}
END_TEST

/* The later writes append to the files, or replace them. */
START_TEST(an_older_version_of_one_file_loses_nothing)
{
    static const char *const later[] = {"1", "s1x", "r1", "rsrx"};
    const char *path = _i == 0 ? FIRST : COPY;
    for (size_t i = 0; i < sizeof later / sizeof *later; i++) {
        struct buffer older = {0};
        start(i);
        OK(play("ss"));
        sim_disk_peek(path, &older);
        OK(play(later[i]));
        OK(file_replace(path, buffer_view(&older), true));
        buffer_free(&older);
        reopen();
        checkpoint_store_recover(run.store);
        check_groups();
    }
}
END_TEST

START_TEST(damage_to_both_files_is_corruption)
{
    uint64_t index;
    start(1);
    OK(play("os"));
    REQUIRE(sim_disk_flip(FIRST, 20, 1));
    REQUIRE(_i == 0 ? sim_disk_flip(COPY, 90, 1) : sim_disk_lose_file(COPY));
    reopen();
    ck_assert_int_eq(read_index(1, &index), STATUS_CORRUPT);
    ck_assert_int_eq(read_index(0, &index), STATUS_OK);
    OK(play("s"));
    cut_power(false);
    check_groups();
}
END_TEST

START_TEST(a_removed_group_has_no_corrupt_checkpoint)
{
    const uint64_t group = 1;
    uint64_t index;
    start(1);
    OK(play("os"));
    REQUIRE(sim_disk_flip(FIRST, 20, 1) && sim_disk_flip(COPY, 90, 1));
    reopen();
    OK(checkpoint_store_remove(run.store, &group, 1));
    reopen();
    ck_assert_int_eq(read_index(group, &index), STATUS_NOT_FOUND);
    OK(play("s"));
    check_groups();
}
END_TEST

START_TEST(an_unreadable_file_is_not_a_missing_checkpoint)
{
    uint64_t index;
    start(1);
    OK(play("sr"));
    sim_disk_spoil(FIRST, 0, UINT64_MAX);
    ck_assert_int_eq(read_index(1, &index), STATUS_IO);
    ck_assert_int_eq(write_groups(1, 2, true), STATUS_IO);
    sim_disk_spoil(NULL, 0, 0);
    check_groups();
}
END_TEST

START_TEST(a_removal_on_a_full_disk_completes_with_the_next_write)
{
    uint64_t index;
    start(1);
    OK(play("ss"));
    sim_disk_set_capacity(1);
    ck_assert_int_eq(remove_group(2), STATUS_NO_SPACE);
    ck_assert_int_eq(read_index(2, &index), STATUS_CORRUPT);
    sim_disk_set_capacity(0);
    OK(play("1"));
    ck_assert_int_eq(read_index(2, &index), STATUS_NOT_FOUND);
    cut_power(false);
    ck_assert_int_eq(read_index(2, &index), STATUS_NOT_FOUND);
    check_groups();
}
END_TEST

START_TEST(a_write_costs_what_has_changed_and_the_files_stay_small)
{
    start(1);
    OK(play("s"));
    uint64_t all_bytes = sim_disk_file_size(FIRST);
    OK(play("1"));
    ck_assert_uint_lt(sim_disk_file_size(FIRST) - all_bytes, all_bytes / 2);
    for (int i = 0; i < 5000; i++) {
        OK(play("1"));
        REQUIRE(sim_disk_file_size(FIRST) < 70000);
    }
    cut_power(false);
    check_groups();
}
END_TEST

START_TEST(without_sharing_there_is_no_shared_file)
{
    struct buffer groups = {0};
    bool exists;
    start(1);
    OK(play("oxo"));
    OK(file_exists(FIRST, &exists));
    ck_assert(!exists);
    OK(play("1"));
    OK(file_exists(GROUPS_PATH "/1/checkpoint", &exists));
    ck_assert(!exists);
    OK(checkpoint_store_list(run.store, &groups));
    ck_assert_uint_eq(groups.length, (GROUPS + 1) * sizeof(uint64_t));
    buffer_free(&groups);
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("checkpoint_store");
    TCase *tests = tcase_create("checkpoint_store");
    tcase_set_timeout(tests, 120);
    tcase_add_test(tests, a_power_cut_keeps_each_completed_write_and_removal);
    tcase_add_test(tests, a_write_after_a_failed_call_is_durable);
    tcase_add_test(tests, what_a_start_has_read_survives_a_power_cut);
    tcase_add_test(tests, a_start_on_a_full_disk_reads_the_checkpoints);
    tcase_add_test(tests, a_start_uses_no_checkpoint_before_it_is_durable);
    tcase_add_loop_test(tests, any_damage_to_one_file_loses_nothing, 0, 2);
    tcase_add_loop_test(tests, a_start_mends_the_corrupt_file_without_a_write, 0, 2);
    tcase_add_loop_test(tests, an_older_version_of_one_file_loses_nothing, 0, 2);
    tcase_add_loop_test(tests, damage_to_both_files_is_corruption, 0, 2);
    tcase_add_test(tests, a_removed_group_has_no_corrupt_checkpoint);
    tcase_add_test(tests, an_unreadable_file_is_not_a_missing_checkpoint);
    tcase_add_test(tests, a_removal_on_a_full_disk_completes_with_the_next_write);
    tcase_add_test(tests, a_write_costs_what_has_changed_and_the_files_stay_small);
    tcase_add_test(tests, without_sharing_there_is_no_shared_file);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
