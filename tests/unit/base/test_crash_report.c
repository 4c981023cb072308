/* The crashes that no client can cause in a broker: a failed assert, a stack overflow and a call
 * that leaves no readable stack, also without a free descriptor. */
#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/crash_report.h"
#include "io/file_whole.h"
#include "io/log_output.h"
#include "io/threads.h"
#include "tests/unit/runner.h"

enum { STACK_BYTES = 256 * 1024 };

static void *fail_assert(void *argument)
{
    assert(argument != NULL);
    return argument;
}

static void *overflow(void *argument) /* NOLINT(misc-no-recursion): on purpose */
{
    void *(*volatile deeper)(void *) = overflow;
    return (char *)deeper(argument) + 1;
}

static void *call_nowhere(void *argument)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): as after a use of freed memory */
    void *(*volatile nowhere)(void *) = (void *(*)(void *))(uintptr_t)0x10000008;
    return (char *)nowhere(argument) + 1;
}

static void *fail_without_descriptors(void *argument)
{
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){32, 32});
    while (open("/dev/null", O_RDONLY) >= 0) {
    }
    return fail_assert(argument);
}

/* Runs the function on a thread of a child, and checks the child's end and report. */
static void check_crash(void *(*run)(void *), int signal, const char *cause)
{
    char directory[] = "/tmp/ottla-crash-XXXXXX";
    char path[FILE_PATH_MAX];
    struct buffer report = {0};
    int status = 0;
    ck_assert_ptr_nonnull(mkdtemp(directory));
    pid_t child = fork();
    if (child == 0) {
        pthread_t thread;
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        close(STDERR_FILENO);
        log_output_start();
        crash_report_install("1.2.3");
        crash_report_use_directory(directory);
        _exit(thread_start(&thread, STACK_BYTES, run, NULL) ? pthread_join(thread, NULL) : 1);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == signal);
    ck_assert_int_eq(file_read_whole(file_path_join(path, directory, CRASH_FILE), 4096, &report),
                     STATUS_OK);
    buffer_append(&report, "", 1);
    ck_assert_ptr_nonnull(strstr((char *)report.data, "Ottla 1.2.3 (build id "));
    ck_assert_ptr_nonnull(strstr((char *)report.data, cause));
    ck_assert_ptr_nonnull(strstr((char *)report.data, "\nStack: 0x"));
    buffer_free(&report);
    ck_assert_int_eq(file_remove_tree(directory), STATUS_OK);
}

START_TEST(a_failed_assert_is_named)
{
    check_crash(fail_assert, SIGABRT, "fail_assert: Assertion `argument != NULL' failed.");
}
END_TEST

START_TEST(a_stack_overflow_is_reported)
{
    check_crash(overflow, SIGSEGV, "crashed with SIGSEGV");
}
END_TEST

START_TEST(a_stack_that_cannot_be_read_is_reported)
{
    check_crash(call_nowhere, SIGSEGV, "crashed with SIGSEGV");
}
END_TEST

START_TEST(a_report_needs_no_free_descriptor)
{
    check_crash(fail_without_descriptors, SIGABRT, "Assertion `argument != NULL' failed.");
}
END_TEST

int main(void)
{
    struct sigaction present;
    Suite *suite = suite_create("crash_report");
    TCase *tests = tcase_create("crash_report");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, a_failed_assert_is_named);
    tcase_add_test(tests, a_report_needs_no_free_descriptor);
    sigaction(SIGSEGV, NULL, &present);
    if (present.sa_handler == SIG_DFL) { /* a sanitizer reports it by itself */
        tcase_add_test(tests, a_stack_overflow_is_reported);
        tcase_add_test(tests, a_stack_that_cannot_be_read_is_reported);
    }
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
