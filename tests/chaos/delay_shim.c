/* A library to preload into a broker. It widens races, and lets no call fail:
 *
 * - Writes to segment files, those of the metadata log included, come late. The journal's do not,
 *   so the segments lag behind what is acknowledged.
 * - Each thread pauses now and then: when it starts or has started another, before it takes a lock,
 *   and after it has waited for events.
 *
 * DELAY_SEED chooses the lengths and intervals. The order of the threads still varies between runs.
 * Other preloaded libraries may come before or after this one.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum {
    MIN_WRITE_DELAY_US = 30000,
    MAX_WRITE_DELAY_US = 120000,
    FREE_WRITES_US = 10000, /* after each delay, so that a writer of many logs still advances */
    MAX_PAUSE_US = 40000,   /* far below the failure detection timeout */
    MAX_RUN_US = 400000,    /* between two pauses of a thread */
    OFFSET_DIGITS = 20,     /* in a segment's name */
};

static _Atomic uint64_t threads;
static _Thread_local uint64_t random_state;
static _Thread_local uint64_t next_pause_us;
static _Thread_local uint64_t next_delay_us;

/* Defines `real`, the function that this library replaces. */
#define FIND_REAL(name)                                      \
    static _Atomic(__typeof__(&(name))) real;                \
    if (real == NULL) {                                      \
        real = (__typeof__(&(name)))dlsym(RTLD_NEXT, #name); \
    }

/* A number from low to below high, by a linear congruential generator for each thread. */
static uint64_t draw(uint64_t low, uint64_t high)
{
    if (random_state == 0) {
        const char *seed = getenv("DELAY_SEED");
        random_state = (seed == NULL ? 1 : strtoull(seed, NULL, 10)) * 1000003U + ++threads;
    }
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return low + (random_state >> 33U) % (high - low);
}

/* clock_shim.c does not hold this clock. */
static uint64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_RAW, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void sleep_us(uint64_t length_us)
{
    int saved = errno;
    usleep((useconds_t)length_us);
    errno = saved;
}

static void pause_if_due(void)
{
    if (now_us() >= next_pause_us) {
        sleep_us(draw(0, MAX_PAUSE_US));
        next_pause_us = now_us() + draw(0, MAX_RUN_US);
    }
}

static void delay_if_segment(const char *path)
{
    const char *name = strrchr(path, '/');
    bool is_segment = name != NULL && strspn(name + 1, "0123456789") == OFFSET_DIGITS &&
                      strcmp(name + 1 + OFFSET_DIGITS, ".log") == 0;
    if (is_segment && now_us() >= next_delay_us) {
        sleep_us(draw(MIN_WRITE_DELAY_US, MAX_WRITE_DELAY_US));
        next_delay_us = now_us() + FREE_WRITES_US;
    }
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved */
ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t at)
{
    FIND_REAL(pwritev64)
    char link[64];
    char path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0) {
        delay_if_segment(path);
    }
    return real(fd, parts, count, at);
}

int open64(const char *path, int flags, ...)
{
    FIND_REAL(open64)
    bool creates = (flags & O_CREAT) != 0;
    va_list rest;
    va_start(rest, flags);
    mode_t mode = creates || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    if (creates) {
        delay_if_segment(path);
    }
    return real(path, flags, mode);
}

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    FIND_REAL(pthread_mutex_lock)
    pause_if_due();
    return real(mutex);
}

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms)
{
    FIND_REAL(epoll_wait)
    int result = real(fd, events, count, timeout_ms);
    pause_if_due();
    return result;
}

struct start {
    void *(*function)(void *);
    void *argument;
};

static void *start_late(void *context)
{
    struct start start = *(struct start *)context;
    free(context);
    pause_if_due();
    return start.function(start.argument);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*function)(void *),
                   void *argument)
{
    FIND_REAL(pthread_create)
    struct start *start = malloc(sizeof *start);
    if (start == NULL) {
        return EAGAIN;
    }
    *start = (struct start){function, argument};
    int error = real(thread, attributes, start_late, start);
    if (error != 0) {
        free(start);
    }
    pause_if_due();
    return error;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
