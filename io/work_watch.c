/* Measures turns and jobs. The coarse clock, which needs no system call, says when the CPU clock is
 * worth reading. */
#include "io/work_watch.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "base/log.h"

enum { MS_NS = 1000000, LOGGED_NS = 250 * MS_NS, KEPT_MS = 10 * 60 * 1000 };

static const char unnamed[] = "other work";

struct thread_kind {
    struct longest_work longest;
    _Atomic uint64_t min_ns; /* shorter work changes nothing */
    _Atomic uint64_t min_until_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct thread_kind kinds[WORK_WATCH_MAX_THREADS];
static size_t kind_count;

static _Thread_local struct {
    struct thread_kind *kind; /* null: not watched */
    uint64_t read_ms;         /* when the CPU clock was last read */
    uint64_t cpu_ns;
    const char *name;
    uint64_t turn_ns;
    uint64_t piece_ns; /* of the turn's longest piece */
    const char *piece;
} own;

static uint64_t read_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 * MS_NS + (uint64_t)now.tv_nsec;
}

void work_watch_start(const char *thread)
{
    size_t at = 0;
    pthread_mutex_lock(&lock);
    while (at < kind_count && strcmp(kinds[at].longest.thread, thread) != 0) {
        at++;
    }
    if (at == kind_count && at < WORK_WATCH_MAX_THREADS) {
        kinds[kind_count++].longest = (struct longest_work){thread, unnamed};
    }
    pthread_mutex_unlock(&lock);
    own.kind = at < WORK_WATCH_MAX_THREADS ? &kinds[at] : NULL;
    own.cpu_ns = read_ns(CLOCK_THREAD_CPUTIME_ID);
    own.name = unnamed;
}

void work_watch_name(const char *name)
{
    uint64_t now_ms = own.kind != NULL ? read_ns(CLOCK_MONOTONIC_COARSE) / MS_NS : 0;
    if (now_ms != own.read_ms) {
        uint64_t used_ns = read_ns(CLOCK_THREAD_CPUTIME_ID) - own.cpu_ns;
        own.read_ms = now_ms;
        own.cpu_ns += used_ns;
        own.turn_ns += used_ns;
        if (used_ns > own.piece_ns) {
            own.piece_ns = used_ns;
            own.piece = own.name;
        }
    }
    own.name = name;
}

static void note(struct thread_kind *kind)
{
    pthread_mutex_lock(&lock);
    bool is_longest = own.turn_ns > kind->min_ns || own.read_ms >= kind->min_until_ms;
    const char *thread = kind->longest.thread;
    if (is_longest) {
        kind->longest = (struct longest_work){thread, own.piece, own.turn_ns};
        kind->min_ns = own.turn_ns;
        kind->min_until_ms = own.read_ms + KEPT_MS;
    }
    pthread_mutex_unlock(&lock);
    if (is_longest && own.turn_ns >= LOGGED_NS) {
        log_info("threads", "A %s thread spent %llu ms of CPU time without a pause, mostly on: %s.",
                 thread, (unsigned long long)(own.turn_ns / MS_NS), own.piece);
    }
}

void work_watch_end(void)
{
    work_watch_name(unnamed);
    if (own.turn_ns > 0 &&
        (own.turn_ns > own.kind->min_ns || own.read_ms >= own.kind->min_until_ms)) {
        note(own.kind);
    }
    own.turn_ns = 0;
    own.piece_ns = 0;
}

size_t work_watch_read(struct longest_work works[WORK_WATCH_MAX_THREADS])
{
    pthread_mutex_lock(&lock);
    size_t count = kind_count;
    for (size_t i = 0; i < count; i++) {
        works[i] = kinds[i].longest;
    }
    pthread_mutex_unlock(&lock);
    return count;
}
