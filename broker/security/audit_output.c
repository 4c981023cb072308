/* Each kind of event has its own rate limit, and only admin changes may fill the whole queue, so a
 * flood of one kind does not push out another. The file is opened for each batch, which lets
 * logrotate move it without a signal. */
#include "broker/security/audit_output.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/log.h"
#include "io/log_output.h"
#include "io/problems.h"
#include "io/threads.h"

enum {
    LINES_PER_SECOND = 1000, /* of each kind of event but admin changes */
    QUEUE_BYTES = 8 * 1024 * 1024,
    FILE_BYTES = 128 * 1024 * 1024,
    HEAD_BYTES = 160,
    CLOSE_WAIT_S = 2,
};

static struct {
    atomic_bool is_on;
    atomic_uint_fast64_t dropped;
    char path[PATH_MAX]; /* empty: standard error */
    pthread_t thread;

    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t wake;
    struct buffer queue;
    uint64_t unreported; /* dropped lines that no line mentions yet */
    time_t second;
    unsigned admitted[AUDIT_EVENTS]; /* in that second */
    bool is_closing;
} output = {.lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER};

static time_t monotonic_second(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static void append_line(struct buffer *lines, const char *level, const char *event,
                        struct view fields)
{
    struct timespec now;
    struct tm utc;
    char seconds[sizeof "2000-01-01T00:00:00"] = "";
    char head[HEAD_BYTES];
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    (void)strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", &utc);
    int length = snprintf(head, sizeof head,
                          "{\"time\":\"%s.%03dZ\",\"level\":\"%s\",\"component\":\"audit\","
                          "\"event\":\"%s\"",
                          seconds, (int)(now.tv_nsec / 1000000), level, event);
    assert(length > 0 && length < HEAD_BYTES && HEAD_BYTES + fields.length < PIPE_BUF);
    buffer_append(lines, head, (size_t)length);
    buffer_append(lines, fields.data, fields.length);
    buffer_append(lines, "}\n", 2);
}

/* With the lock held. */
static void count_dropped(uint64_t lines)
{
    atomic_fetch_add(&output.dropped, lines);
    if (output.unreported == 0) {
        pthread_cond_signal(&output.wake);
    }
    output.unreported += lines;
}

static int open_file(void)
{
    assert(output.path[0] != '\0');
    struct stat status;
    char previous[PATH_MAX + 2];
    if (stat(output.path, &status) == 0 && S_ISREG(status.st_mode) &&
        status.st_size >= FILE_BYTES) {
        (void)snprintf(previous, sizeof previous, "%s.1", output.path);
        if (rename(output.path, previous) != 0) {
            return -1;
        }
    }
    return open(output.path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640);
}

/* Cuts off the line that a full disk has torn, so that the next one does not continue it. */
static void drop_torn_line(int fd, struct view written)
{
    const uint8_t *last = memrchr(written.data, '\n', written.length);
    size_t torn = written.length - (last != NULL ? (size_t)(last + 1 - written.data) : 0);
    struct stat status;
    if (torn > 0 && fstat(fd, &status) == 0 && ftruncate(fd, status.st_size - (off_t)torn) != 0) {
        log_warn("audit", "The last line of %s is incomplete.", output.path);
    }
}

/* Returns the number of lines that could not be written. */
static uint64_t write_batch(struct view lines)
{
    bool is_file = output.path[0] != '\0';
    int fd = is_file ? open_file() : STDERR_FILENO;
    size_t done = fd >= 0 ? log_output_write_lines(fd, lines) : 0;
    if (is_file && done < lines.length) {
        problem_hold(PROBLEM_AUDIT_FILE, ABOUT(&output, view_text(output.path)),
                     "Cannot write to %s: %s. Audit lines are dropped until it is writable.",
                     output.path, strerror(errno));
    } else {
        problem_clear(PROBLEM_AUDIT_FILE, &output);
    }
    if (is_file && fd >= 0) {
        drop_torn_line(fd, view_slice(lines, 0, done));
        close(fd);
    }
    return log_output_count_lines(view_slice(lines, done, lines.length - done));
}

/* Writes the queue, and a line about `reported` dropped lines. It releases the lock meanwhile. */
static void flush(uint64_t reported)
{
    struct buffer lines = output.queue;
    output.queue = (struct buffer){0};
    output.unreported -= reported;
    pthread_mutex_unlock(&output.lock);
    if (reported > 0) {
        char count[40];
        (void)snprintf(count, sizeof count, ",\"lines\":%" PRIu64, reported);
        append_line(&lines, "WARN", "dropped", view_text(count));
    }
    uint64_t lost = write_batch(buffer_view(&lines));
    buffer_free(&lines);
    pthread_mutex_lock(&output.lock);
    if (lost > 0) {
        count_dropped(lost - (reported > 0)); /* the report was the last line */
        output.unreported += reported;
    }
}

static void *run_writer(void *unused)
{
    (void)unused;
    time_t reported_at = 0;
    pthread_mutex_lock(&output.lock);
    while (!output.is_closing) {
        time_t now = monotonic_second();
        uint64_t reported = now > reported_at ? output.unreported : 0;
        if (output.queue.length > 0 || reported > 0) {
            reported_at = reported > 0 ? now : reported_at;
            flush(reported);
        } else if (output.unreported > 0) {
            const struct timespec until = {.tv_sec = now + 1};
            pthread_cond_clockwait(&output.wake, &output.lock, CLOCK_MONOTONIC, &until);
        } else {
            pthread_cond_wait(&output.wake, &output.lock);
        }
    }
    flush(output.unreported);
    pthread_mutex_unlock(&output.lock);
    return NULL;
}

static bool choose_file(const char *path)
{
    if (path[0] != '/' || strlen(path) >= sizeof output.path) {
        log_error("config", "ottla.audit.log=%s: expected auto, stderr, off or an absolute path.",
                  path);
        return false;
    }
    (void)snprintf(output.path, sizeof output.path, "%s", path);
    int fd = open_file();
    if (fd < 0) {
        log_error("config", "ottla.audit.log: cannot open %s: %s.", path, strerror(errno));
        return false;
    }
    close(fd);
    return true;
}

enum status audit_output_open(const char *setting, bool is_secured)
{
    bool is_auto = strcmp(setting, "auto") == 0;
    if (strcmp(setting, "off") == 0 || (is_auto && !is_secured)) {
        return STATUS_OK;
    }
    assert(!audit_output_is_on());
    output.path[0] = '\0';
    output.is_closing = false;
    if (!is_auto && strcmp(setting, "stderr") != 0 && !choose_file(setting)) {
        return STATUS_INVALID;
    }
    if (!thread_start(&output.thread, 0, run_writer, NULL)) {
        log_error("audit", "Cannot start the audit log's thread: %s.", strerror(errno));
        return STATUS_IO;
    }
    pthread_setname_np(output.thread, "audit");
    atomic_store(&output.is_on, true);
    return STATUS_OK;
}

void audit_output_close(void)
{
    if (!atomic_exchange(&output.is_on, false)) {
        return;
    }
    pthread_mutex_lock(&output.lock);
    output.is_closing = true;
    pthread_cond_signal(&output.wake);
    pthread_mutex_unlock(&output.lock);
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += CLOSE_WAIT_S;
    if (pthread_timedjoin_np(output.thread, NULL, &until) != 0) {
        pthread_detach(output.thread); /* the output hangs; the process is about to exit */
    }
}

bool audit_output_is_on(void)
{
    return atomic_load_explicit(&output.is_on, memory_order_relaxed);
}

bool audit_output_admit(enum audit_event event)
{
    assert(event < AUDIT_EVENTS);
    if (!audit_output_is_on() || event == AUDIT_CHANGE) {
        return audit_output_is_on();
    }
    time_t now = monotonic_second();
    pthread_mutex_lock(&output.lock);
    if (now > output.second) {
        output.second = now;
        memset(output.admitted, 0, sizeof output.admitted);
    }
    bool is_admitted = output.admitted[event] < LINES_PER_SECOND;
    output.admitted[event] += is_admitted;
    if (!is_admitted) {
        count_dropped(1);
    }
    pthread_mutex_unlock(&output.lock);
    return is_admitted;
}

void audit_output_put(enum audit_event event, struct view fields)
{
    static const char *const names[AUDIT_EVENTS] = {"login", "login_failed", "denied", "change"};
    assert(event < AUDIT_EVENTS && memchr(fields.data, '\n', fields.length) == NULL);
    pthread_mutex_lock(&output.lock);
    if (output.queue.length < (event == AUDIT_CHANGE ? QUEUE_BYTES : QUEUE_BYTES / 8)) {
        append_line(&output.queue, "INFO", names[event], fields);
        pthread_cond_signal(&output.wake);
    } else {
        count_dropped(1);
    }
    pthread_mutex_unlock(&output.lock);
}

uint64_t audit_output_dropped(void)
{
    return atomic_load(&output.dropped);
}
