/* The reader of a file expects a line there once its event is visible, also after a kill. So with a
 * file the caller waits for its line, but briefly, and not at all while the file is slow. */
#include "io/log_output.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/min_max.h"
#include "io/threads.h"

enum { STACK_BYTES = 256 * 1024, FINISH_MS = 2000, FILE_WAIT_MS = 100, SLOW_FILE_MS = 10000 };

_Static_assert(LOG_LINE_BYTES <= PIPE_BUF, "a line is written at once");

static char queue[LOG_OUTPUT_BYTES]; /* its pages cost memory only once lines have piled up */

static struct {
    bool is_file;
    atomic_uint_fast64_t dropped;

    pthread_mutex_t lock; /* for the rest, and the queue */
    pthread_cond_t wake;
    pthread_cond_t progress;
    size_t start, end;
    uint64_t added_bytes, done_bytes;
    uint64_t unreported; /* dropped lines that no line mentions yet */
    uint64_t slow_until_ms;
} output = {.lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER};

/* The whole lines that `max_bytes` hold. */
static size_t whole_lines(const void *lines, size_t length, size_t max_bytes)
{
    const char *last = memrchr(lines, '\n', min_u64(length, max_bytes));
    assert(last != NULL);
    return (size_t)(last + 1 - (const char *)lines);
}

size_t log_output_write_lines(int fd, struct view lines)
{
    size_t done = 0;
    while (done < lines.length) {
        const uint8_t *from = lines.data + done;
        ssize_t written = write(fd, from, whole_lines(from, lines.length - done, PIPE_BUF));
        if (written > 0) {
            done += (size_t)written;
        } else if (written < 0 && errno == EAGAIN) { /* the parent has made it non-blocking */
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else if (written == 0 || errno != EINTR) {
            break;
        }
    }
    return done;
}

uint64_t log_output_count_lines(struct view lines)
{
    uint64_t count = 0;
    for (size_t at = 0; at < lines.length; at++) {
        count += lines.data[at] == '\n';
    }
    return count;
}

static void count_dropped(const char *lines, size_t length)
{
    uint64_t count = log_output_count_lines((struct view){(const uint8_t *)lines, length});
    atomic_fetch_add(&output.dropped, count);
    output.unreported += count;
}

static bool report_dropped(uint64_t count)
{
    char message[128];
    char line[LOG_LINE_BYTES];
    (void)snprintf(message, sizeof message,
                   "Dropped %" PRIu64 " log lines here: standard error was too slow, or failed.",
                   count);
    const struct view text = {(const uint8_t *)line, log_format(line, LOG_WARN, "log", message)};
    return log_output_write_lines(STDERR_FILENO, text) == text.length;
}

/* Releases the lock meanwhile. */
static void write_oldest(void)
{
    char lines[PIPE_BUF];
    size_t length = whole_lines(queue + output.start, output.end - output.start, sizeof lines);
    uint64_t gap = output.unreported;
    memcpy(lines, queue + output.start, length);
    output.start += length;
    if (output.start == output.end) {
        output.start = output.end = 0;
    }
    uint64_t done_bytes = output.added_bytes - (output.end - output.start);
    pthread_mutex_unlock(&output.lock);
    bool is_reported = gap > 0 && report_dropped(gap);
    size_t done = log_output_write_lines(STDERR_FILENO, (struct view){(uint8_t *)lines, length});
    pthread_mutex_lock(&output.lock);
    output.unreported -= is_reported ? gap : 0;
    count_dropped(lines + done, length - done);
    output.done_bytes = done_bytes;
    pthread_cond_broadcast(&output.progress);
}

static void *run_writer(void *unused)
{
    (void)unused;
    pthread_setname_np(pthread_self(), "log");
    pthread_mutex_lock(&output.lock);
    for (;;) {
        if (output.start < output.end) {
            write_oldest();
        } else {
            pthread_cond_wait(&output.wake, &output.lock);
        }
    }
    return NULL;
}

static uint64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Waits for the lines that were added so far. False if the time is over first. */
static bool await_lines(uint64_t wait_ms)
{
    uint64_t added_bytes = output.added_bytes;
    uint64_t until_ms = now_ms() + wait_ms;
    const struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000 * 1000000)};
    int error = 0;
    while (output.done_bytes < added_bytes && error == 0) {
        error = pthread_cond_timedwait(&output.progress, &output.lock, &until);
    }
    return output.done_bytes >= added_bytes;
}

/* Frees a quarter of the queue, so that a flood does not move it for each line. */
static void make_room(void)
{
    if (output.start < sizeof queue / 4) {
        size_t length =
            whole_lines(queue + output.start, output.end - output.start, sizeof queue / 4);
        count_dropped(queue + output.start, length);
        output.start += length;
    }
    memmove(queue, queue + output.start, output.end - output.start);
    output.end -= output.start;
    output.start = 0;
}

static void add_line(const char *line, size_t length)
{
    pthread_mutex_lock(&output.lock);
    if (output.end + length > sizeof queue) {
        make_room();
    }
    memcpy(queue + output.end, line, length);
    output.end += length;
    output.added_bytes += length;
    pthread_cond_signal(&output.wake);
    if (output.is_file && now_ms() >= output.slow_until_ms && !await_lines(FILE_WAIT_MS)) {
        output.slow_until_ms = now_ms() + SLOW_FILE_MS;
    }
    pthread_mutex_unlock(&output.lock);
}

void log_output_start(void)
{
    struct stat status;
    pthread_t thread;
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&output.progress, &attributes);
    pthread_condattr_destroy(&attributes);
    output.is_file = fstat(STDERR_FILENO, &status) == 0 && S_ISREG(status.st_mode);
    if (thread_start(&thread, STACK_BYTES, run_writer, NULL)) {
        pthread_detach(thread);
        log_set_output(add_line);
    }
}

void log_output_finish(void)
{
    pthread_mutex_lock(&output.lock);
    if (await_lines(FINISH_MS)) {
        log_set_output(NULL);
    }
    pthread_mutex_unlock(&output.lock);
}

uint64_t log_output_dropped(void)
{
    return atomic_load(&output.dropped);
}
