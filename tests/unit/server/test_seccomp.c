/* The seccomp allow-list, installed in the process that Check forks for each test. */
#include <dlfcn.h>
#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <pthread.h>
#include <pwd.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/sanitizer.h"
#include "server/hardening/seccomp.h"
#include "tests/unit/runner.h"

enum { HAS_LEAK_SANITIZER = HAS_ADDRESS_SANITIZER };

static void set_up(void)
{
    ck_assert_int_eq(seccomp_install(), 0);
}

static bool is_denied(long result)
{
    return result == -1 && errno == ENOSYS;
}

/* The arguments are invalid, so a call that passes the filter fails with another error. */
START_TEST(calls_outside_the_list_fail_with_enosys)
{
    ck_assert(is_denied(syscall(SYS_execve, "", NULL, NULL)));
    ck_assert(is_denied(syscall(SYS_execveat, -1, "", NULL, NULL, 0)));
    ck_assert(is_denied(syscall(SYS_unshare, -1)));
    ck_assert(is_denied(syscall(SYS_kill, getpid(), -1)));
    ck_assert(is_denied(syscall(SYS_ioctl, -1, 0)));
    ck_assert(!is_denied(syscall(SYS_ioctl, -1, FIONREAD)));
    ck_assert(is_denied(socket(AF_PACKET, -1, 0)));
    ck_assert(HAS_LEAK_SANITIZER || is_denied(ptrace(PTRACE_CONT, 0, NULL, NULL)));
    ck_assert(HAS_LEAK_SANITIZER || is_denied(syscall(SYS_clone, CLONE_SIGHAND, 0, 0, 0, 0)));
}
END_TEST

static void *use_libraries(void *argument)
{
    const struct addrinfo hints = {.ai_flags = AI_ADDRCONFIG, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    ck_assert_int_eq(getaddrinfo("localhost", "1", &hints, &found), 0);
    freeaddrinfo(found);
    ck_assert_ptr_nonnull(getpwuid(0));
    ck_assert_ptr_nonnull(dlopen("libssl.so.3", RTLD_NOW));
    ck_assert(is_denied(syscall(SYS_execve, "", NULL, NULL)));
    return argument;
}

START_TEST(a_later_thread_resolves_names_and_loads_libraries_under_the_filter)
{
    pthread_t thread;
    ck_assert_int_eq(pthread_create(&thread, NULL, use_libraries, NULL), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("seccomp");
    TCase *tests = tcase_create("seccomp");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, calls_outside_the_list_fail_with_enosys);
    tcase_add_test(tests, a_later_thread_resolves_names_and_loads_libraries_under_the_filter);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
