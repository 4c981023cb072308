/* The order in which the log writer runs its jobs, without its thread. */
#include <sched.h>
#include <semaphore.h>

#include "storage/log_writer.h"

#include "base/list.h"
#include "tests/unit/runner.h"

enum { TURNS = 1000, DUE_MS = 5 };

static int ran;

static enum status count_run(struct log_job *job)
{
    (void)job;
    ran++;
    return STATUS_OK;
}

static struct log_writer *writer;
static struct log_shard *shard;
static int left;

/* There is always another one. */
static void again(struct log_job *job, enum status status)
{
    ck_assert_int_eq(status, STATUS_OK);
    if (--left > 0) {
        log_writer_submit(writer, shard, job);
    }
}

static void nothing(struct log_job *job, enum status status)
{
    (void)job;
    ck_assert_int_eq(status, STATUS_OK);
}

static enum status run_busy(struct log_job *job)
{
    (void)job;
    return STATUS_OK;
}

/* Whether there was a job. */
static bool turn(int64_t now_ms)
{
    bool any = log_writer_run_once(writer, now_ms);
    log_shard_drain(shard);
    return any;
}

START_TEST(what_was_put_off_has_its_turn_while_there_is_other_work)
{
    struct log_writer_settings settings = {0};
    struct log_job busy[2] = {{.run = run_busy, .done = again}, {.run = run_busy, .done = again}};
    struct log_job late[3] = {0};
    const struct log_shard_settings shared = {0};
    writer = log_writer_new(&settings);
    shard = log_shard_new(writer, &shared);
    left = TURNS;
    ran = 0;
    for (int i = 0; i < 3; i++) {
        late[i] = (struct log_job){.run = count_run, .done = nothing, .not_before_ms = DUE_MS};
        log_writer_submit(writer, shard, &late[i]);
    }
    log_writer_submit(writer, shard, &busy[0]);
    log_writer_submit(writer, shard, &busy[1]);
    for (int i = 0; i < 10; i++) {
        ck_assert(turn(DUE_MS - 1));
    }
    ck_assert_int_eq(ran, 0);
    for (int i = 0; i < 10; i++) {
        ck_assert(turn(DUE_MS));
    }
    ck_assert_int_eq(ran, 3);
    left = 0;
    while (turn(DUE_MS)) {
    }
    log_writer_stop(writer);
    log_shard_free(shard);
    log_writer_free(writer);
}
END_TEST

static sem_t written;

static enum status await_write(struct log_job *job)
{
    job->has_more = ++ran < 3;
    return ran > 1 || sem_wait(&written) == 0 ? STATUS_OK : STATUS_IO;
}

static enum status post_write(struct log_job *job)
{
    (void)job;
    return sem_post(&written) == 0 ? STATUS_OK : STATUS_IO;
}

START_TEST(a_write_does_not_wait_for_a_background_job)
{
    struct log_job removal = {
        .run = await_write, .done = nothing, .is_background = true, .not_before_ms = 1};
    struct log_job write = {.run = post_write, .done = nothing};
    ck_assert_int_eq(sem_init(&written, 0, 0), 0);
    writer = log_writer_new(&(struct log_writer_settings){.threaded = true});
    shard = log_shard_new(writer, &(struct log_shard_settings){0});
    ran = 0;
    log_writer_submit(writer, shard, &removal);
    log_writer_submit(writer, shard, &write);
    for (size_t done = 0; done < 2; done += log_shard_drain(shard)) {
        sched_yield();
    }
    ck_assert_int_eq(ran, 3);
    log_writer_stop(writer);
    log_shard_free(shard);
    log_writer_free(writer);
}
END_TEST

static enum status run_without_space_once(struct log_job *job)
{
    (void)job;
    return ++ran == 1 ? STATUS_NO_SPACE : STATUS_OK;
}

static bool is_needed(struct log_job *job)
{
    (void)job;
    return true;
}

START_TEST(a_write_that_finds_no_space_is_repeated)
{
    struct log_job job = {
        .run = run_without_space_once, .done = again, .waits_for_space = is_needed, .fatal = true};
    writer = log_writer_new(&(struct log_writer_settings){0});
    shard = log_shard_new(writer, &(struct log_shard_settings){0});
    left = 1;
    ran = 0;
    log_writer_submit(writer, shard, &job);
    ck_assert(turn(0));
    ck_assert_int_eq(log_writer_status(writer), STATUS_OK);
    ck_assert_int_eq(left, 1);
    log_shard_tick(shard, 1000);
    ck_assert(turn(1000));
    ck_assert_int_eq(ran, 2);
    ck_assert_int_eq(left, 0);
    log_writer_stop(writer);
    log_shard_free(shard);
    log_writer_free(writer);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_writer");
    TCase *tests = tcase_create("log_writer");
    tcase_add_test(tests, what_was_put_off_has_its_turn_while_there_is_other_work);
    tcase_add_test(tests, a_write_that_finds_no_space_is_repeated);
    tcase_add_test(tests, a_write_does_not_wait_for_a_background_job);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
