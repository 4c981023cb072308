/* The handler calls functions that take locks, which the failed code may hold. It reads a stack
 * that may be corrupt, and writes to a disk that may hang. So it works in steps: after a fault or
 * an alarm in one of them, it goes on with the next. */
#include "io/crash_report.h"

#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <link.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>
#include <unwind.h>

#include "base/log.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/log_output.h"
#include "io/problems.h"
#include "io/threads.h"

enum { LINE_BYTES = 960, FRAME_BYTES = 80, BUILD_ID_BYTES = 20, STEP_S = 2 };

static const char *product_version; /* null: no handler is installed */
static char report_path[FILE_PATH_MAX];
static atomic_bool has_path;
static atomic_int fatal_signal;
static _Atomic int64_t last_time;
static _Thread_local const char *failed_assert;
static _Thread_local bool is_reporting;

static struct {
    siginfo_t signal;
    atomic_size_t next_step;
    uintptr_t base; /* of the program */
    char build_id[2 * BUILD_ID_BYTES + 1];
    char cause[LINE_BYTES];
    char stack[LINE_BYTES];
} report;

static void find_build_id(const char *notes, size_t length)
{
    for (size_t at = 0; at + sizeof(ElfW(Nhdr)) <= length;) {
        const ElfW(Nhdr) *note = (const void *)(notes + at);
        const uint8_t *id = (const uint8_t *)(note + 1) + ((note->n_namesz + 3) & ~3U);
        bool is_id = note->n_type == NT_GNU_BUILD_ID;
        for (size_t i = 0; is_id && i < note->n_descsz && i < BUILD_ID_BYTES; i++) {
            (void)snprintf(report.build_id + 2 * i, 3, "%02x", id[i]);
        }
        at = (size_t)((const char *)id - notes) + ((note->n_descsz + 3) & ~3U);
    }
}

/* The program is the first object. */
static int describe_program(struct dl_phdr_info *object, size_t size, void *unused)
{
    (void)size, (void)unused;
    report.base = object->dlpi_addr;
    for (int i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &object->dlpi_phdr[i];
        if (part->p_type == PT_NOTE) {
            /* NOLINTNEXTLINE(performance-no-int-to-ptr): the loader's addresses are numbers */
            find_build_id((const char *)(report.base + part->p_vaddr), part->p_memsz);
        }
    }
    return 1;
}

/* A frame is an offset into the program, as addr2line takes it, or LIBRARY+OFFSET. */
static _Unwind_Reason_Code add_frame(struct _Unwind_Context *frame, void *unused)
{
    (void)unused;
    int is_interrupted = 0;
    uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
    address -= is_interrupted == 0; /* a return address may belong to the next function */
    Dl_info object;
    size_t length = strlen(report.stack);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): so are the unwinder's */
    if (dladdr((void *)address, &object) != 0) {
        bool is_own = (uintptr_t)object.dli_fbase == report.base;
        (void)snprintf(report.stack + length, FRAME_BYTES, " %.40s%s0x%" PRIxPTR,
                       is_own ? "" : basename(object.dli_fname), is_own ? "" : "+",
                       address - (uintptr_t)object.dli_fbase);
    }
    return length + 2 * (size_t)FRAME_BYTES <= LINE_BYTES ? _URC_NO_REASON : _URC_END_OF_STACK;
}

static void describe_cause(void)
{
    const siginfo_t *signal = &report.signal;
    char thread[16] = "";
    char detail[LINE_BYTES / 2] = "";
    prctl(PR_GET_NAME, thread);
    dl_iterate_phdr(describe_program, NULL);
    if (failed_assert != NULL) {
        (void)snprintf(detail, sizeof detail, " %s", failed_assert);
    } else if (signal->si_code <= 0 && signal->si_pid != getpid()) {
        (void)snprintf(detail, sizeof detail, " Process %d sent the signal.", (int)signal->si_pid);
    }
    (void)snprintf(report.cause, sizeof report.cause,
                   "Ottla %s (build id %s) crashed with SIG%s in the thread %s.%s", product_version,
                   report.build_id, sigabbrev_np(signal->si_signo), thread, detail);
}

static void log_cause(void)
{
    log_write(LOG_ERROR, "crash", "%s", report.cause);
}

/* A full disk may take only the empty file, which still tells the next start of the crash. */
static void save(void)
{
    char text[2 * LINE_BYTES + 2];
    if (!atomic_load(&has_path)) {
        return;
    }
    int length = snprintf(text, sizeof text, "%s\n%s\n", report.cause, report.stack);
    int flags = O_WRONLY | O_CREAT | O_CLOEXEC; /* the text only grows */
    int fd = open(report_path, flags, 0644);
    /* In a table of its own, this thread can free a descriptor that no other one takes. */
    if (fd < 0 && errno == EMFILE && close_range(0, 0, CLOSE_RANGE_UNSHARE) == 0) {
        fd = open(report_path, flags, 0644);
    }
    if (fd >= 0) {
        log_output_write_lines(fd, (struct view){(const uint8_t *)text, (size_t)length});
        close(fd);
    }
}

static void read_stack(void)
{
    _Unwind_Backtrace(add_frame, NULL);
}

static void log_stack(void)
{
    log_write(LOG_ERROR, "crash", "%s", report.stack);
}

static void unblock(int number)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
}

/* By the first signal, for the exit status and a core file. Process 1 cannot signal itself so. */
static void die(void)
{
    int number = atomic_load(&fatal_signal);
    sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    unblock(number);
    (void)raise(number);
    _exit(128 + number);
}

/* Also the handler of the alarm, on any thread. The cause is saved before the stack is read. */
static void run_steps(int unused)
{
    static void (*const steps[])(void) = {
        describe_cause, log_cause, save, read_stack, log_stack, save, log_output_finish};
    (void)unused;
    is_reporting = true;
    for (size_t i; (i = atomic_fetch_add(&report.next_step, 1)) < sizeof steps / sizeof *steps;) {
        alarm(STEP_S);
        steps[i]();
    }
    die();
}

static void handle(int number, siginfo_t *signal, void *registers)
{
    int none = 0;
    (void)registers;
    if (atomic_compare_exchange_strong(&fatal_signal, &none, number)) {
        report.signal = *signal;
        (void)snprintf(report.stack, sizeof report.stack, "Stack:");
        const struct sigaction on_alarm = {.sa_handler = run_steps, .sa_flags = SA_NODEFER};
        sigaction(SIGALRM, &on_alarm, NULL);
        unblock(SIGALRM);
    } else {
        while (!is_reporting) {
            sleep(STEP_S); /* the first thread reports, and ends the process */
        }
    }
    run_steps(0);
}

/* In place of the C library's, whose own write to standard error could block for ever. */
/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-*) */
void __assert_fail(const char *condition, const char *file, unsigned line, const char *function)
{
    char text[LINE_BYTES / 2 - 1];
    (void)snprintf(text, sizeof text, "%s:%u: %s: Assertion `%s' failed.", file, line, function,
                   condition);
    failed_assert = text;
    if (product_version == NULL) {
        (void)fprintf(stderr, "%s: %s\n", program_invocation_short_name, text);
    }
    abort();
}

static void take_over(int number, bool also_if_ignored)
{
    const struct sigaction action = {.sa_sigaction = handle,
                                     .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    struct sigaction old;
    if (sigaction(number, NULL, &old) == 0 &&
        (old.sa_handler == SIG_DFL || (also_if_ignored && old.sa_handler == SIG_IGN))) {
        sigaction(number, &action, NULL);
    }
}

void crash_report_install(const char *version)
{
    static const int faults[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
    static const int sent[] = {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGXCPU, SIGXFSZ};
    product_version = version;
    thread_add_signal_stack();
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        take_over(faults[i], true);
    }
    /* These do not end process 1, or a process that ignores them. */
    for (size_t i = 0; getpid() != 1 && i < sizeof sent / sizeof sent[0]; i++) {
        take_over(sent[i], false);
    }
}

static void log_previous(const char *path)
{
    char when[sizeof "2000-01-01T00:00:00Z"] = "";
    char line[LINE_BYTES + 1];
    struct tm utc;
    time_t seconds = (time_t)atomic_load(&last_time);
    if (gmtime_r(&seconds, &utc) != NULL) {
        (void)strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &utc);
    }
    problem_note(PROBLEM_SYSTEM_CRASH, ABOUT(.subject = VIEW_LITERAL("crash")),
                 "This node crashed at %s. The report is in %s.", when, path);
    FILE *file = fopen(path, "re");
    for (int i = 0; file != NULL && i < 2 && fgets(line, sizeof line, file) != NULL; i++) {
        log_warn("crash", "Earlier: %.*s", (int)strcspn(line, "\n"), line);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}

void crash_report_use_directory(const char *directory)
{
    char logged[FILE_PATH_MAX];
    struct file_facts facts;
    if (atomic_load(&has_path)) {
        return; /* a restart within the process */
    }
    file_path_join(report_path, directory, CRASH_FILE);
    bool is_new = rename(report_path, file_path_join(logged, directory, CRASH_FILE_LOGGED)) == 0;
    atomic_store(&has_path, true);
    atomic_store(&last_time, file_stat(logged, &facts) == STATUS_OK ? facts.modified_ms / 1000 : 0);
    if (is_new) {
        log_previous(logged);
    }
}

int64_t crash_report_last_time(void)
{
    return atomic_load(&last_time);
}
