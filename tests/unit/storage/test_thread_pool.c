/* A pool's order of jobs, their cancellation, and its stop. */
#include <semaphore.h>
#include <string.h>

#include "io/threads.h"
#include "tests/unit/runner.h"

static struct list_link jobs[6];
static char finished[8]; /* the jobs' numbers */
static sem_t started;
static sem_t may_end;

static enum status run(struct list_link *job, uint8_t **pages)
{
    (void)job, (void)pages;
    sem_post(&started);
    sem_wait(&may_end);
    return STATUS_OK;
}

static void finish(struct list_link *job, enum status status)
{
    finished[strlen(finished)] = (char)(status == STATUS_OK ? '0' + (job - jobs) : '!');
}

START_TEST(urgent_jobs_run_first_and_cancelled_ones_never)
{
    struct thread_pool *pool = thread_pool_new((struct thread_pool_settings){"test", run, finish});
    sem_init(&started, 0, 0);
    sem_init(&may_end, 0, 0);
    ck_assert(thread_pool_submit(pool, &jobs[0], 1, false));
    sem_wait(&started);
    for (int i = 1; i < 6; i++) {
        ck_assert(thread_pool_submit(pool, &jobs[i], 1, i >= 4));
    }
    ck_assert(!thread_pool_cancel(pool, &jobs[0]) && thread_pool_cancel(pool, &jobs[2]));
    for (int i = 0; i < 4; i++) {
        sem_post(&may_end);
        sem_wait(&started);
    }
    sem_post(&may_end);
    thread_pool_stop(pool);
    ck_assert_str_eq(finished, "04513");
    ck_assert(!thread_pool_submit(pool, &jobs[0], 1, false));
    thread_pool_free(pool);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("thread_pool");
    TCase *tests = tcase_create("thread_pool");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, urgent_jobs_run_first_and_cancelled_ones_never);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
