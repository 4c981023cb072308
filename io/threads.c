/* A pool has two FIFO queues under one mutex. */
#include "io/threads.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/block_pool.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/work_watch.h"

struct thread_pool {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct thread_pool_settings settings;
    struct list urgent;
    struct list queue;
    size_t thread_count;
    atomic_size_t job_count; /* queued or running */
    bool is_stopping;
    pthread_t threads[THREAD_POOL_MAX_THREADS];
};

enum { IDLE_PAGES_S = 2, SIGNAL_STACK_BYTES = 64 * 1024 };

struct thread_entry {
    void *(*run)(void *);
    void *argument;
};

static pthread_key_t signal_stack_key;

static void free_signal_stack(void *pages)
{
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    munmap(pages, SIGNAL_STACK_BYTES);
}

static void make_signal_stack_key(void)
{
    int error = pthread_key_create(&signal_stack_key, free_signal_stack);
    assert(error == 0);
}

void thread_add_signal_stack(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    stack_t present; /* such as a sanitizer's */
    if (sigaltstack(NULL, &present) != 0 || (present.ss_flags & SS_DISABLE) == 0) {
        return;
    }
    void *pages =
        mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages != MAP_FAILED) {
        pthread_once(&once, make_signal_stack_key);
        pthread_setspecific(signal_stack_key, pages);
        sigaltstack(&(stack_t){.ss_sp = pages, .ss_size = SIGNAL_STACK_BYTES}, NULL);
    }
}

static void *enter_thread(void *context)
{
    const struct thread_entry entry = *(struct thread_entry *)context;
    free(context);
    thread_add_signal_stack();
    return entry.run(entry.argument);
}

bool thread_start(pthread_t *thread, size_t stack_bytes, void *(*run)(void *), void *argument)
{
    /* The main thread may block or ignore these only later. A fault's signal must stay unblocked,
     * or the kernel ends the process without the handler. */
    static const int blocked[] = {SIGCHLD, SIGHUP, SIGINT, SIGPIPE, SIGTERM};
    sigset_t signals;
    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof blocked / sizeof blocked[0]; i++) {
        sigaddset(&signals, blocked[i]);
    }
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    if (stack_bytes > 0) {
        pthread_attr_setstacksize(&attributes, stack_bytes);
    }
    struct thread_entry *entry = memory_new(sizeof *entry);
    *entry = (struct thread_entry){run, argument};
    sigset_t before;
    pthread_sigmask(SIG_BLOCK, &signals, &before);
    int error = pthread_create(thread, &attributes, enter_thread, entry);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    if (error != 0) {
        free(entry);
        errno = error;
    }
    return error == 0;
}

static void free_pages(uint8_t **pages)
{
    if (*pages != NULL) {
        munmap(*pages, BLOCK_REGION_BYTES);
        *pages = NULL;
    }
}

/* An idle thread returns its pages to the system. */
static void wait_for_job(struct thread_pool *pool, uint8_t **pages)
{
    const struct timespec until = {.tv_sec = (time_t)(clock_monotonic_ms() / 1000 + IDLE_PAGES_S)};
    if (*pages == NULL) {
        pthread_cond_wait(&pool->wake, &pool->lock);
    } else if (pthread_cond_clockwait(&pool->wake, &pool->lock, CLOCK_MONOTONIC, &until) != 0) {
        free_pages(pages);
    }
}

static struct list_link *next_job(struct thread_pool *pool)
{
    return list_pop_front(list_is_empty(&pool->urgent) ? &pool->queue : &pool->urgent);
}

static void *work(void *context)
{
    struct thread_pool *pool = context;
    uint8_t *pages = NULL;
    pthread_setname_np(pthread_self(), pool->settings.name);
    work_watch_start(pool->settings.name);
    if (pool->settings.niceness != 0) {
        id_t self = (id_t)gettid();
        setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + pool->settings.niceness);
    }
    pthread_mutex_lock(&pool->lock);
    while (!pool->is_stopping) {
        struct list_link *job = next_job(pool);
        if (job == NULL) {
            wait_for_job(pool, &pages);
            continue;
        }
        pthread_mutex_unlock(&pool->lock);
        enum status status = pool->settings.run(job, &pages);
        work_watch_end();
        /* Before `finish`, or the job that follows this one would start another thread. */
        size_t jobs_before = atomic_fetch_sub(&pool->job_count, 1);
        assert(jobs_before > 0);
        pool->settings.finish(job, status);
        pthread_mutex_lock(&pool->lock);
    }
    pthread_mutex_unlock(&pool->lock);
    free_pages(&pages);
    return NULL;
}

struct thread_pool *thread_pool_new(struct thread_pool_settings settings)
{
    struct thread_pool *pool = memory_new(sizeof *pool);
    *pool = (struct thread_pool){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, settings};
    list_init(&pool->urgent);
    list_init(&pool->queue);
    return pool;
}

static void add_thread(struct thread_pool *pool)
{
    assert(pool->thread_count < THREAD_POOL_MAX_THREADS);
    if (thread_start(&pool->threads[pool->thread_count], 0, work, pool)) {
        pool->thread_count++;
    } else if (pool->thread_count == 0) {
        problem_note(PROBLEM_SYSTEM_THREADS, ABOUT(.subject = view_text(pool->settings.name)),
                     "Cannot start a %s thread; its work will hold up other threads.",
                     pool->settings.name);
    }
}

bool thread_pool_submit(struct thread_pool *pool, struct list_link *job, size_t max_threads,
                        bool is_urgent)
{
    pthread_mutex_lock(&pool->lock);
    assert(!pool->is_stopping || pool->thread_count == 0);
    if (!pool->is_stopping && pool->job_count >= pool->thread_count &&
        pool->thread_count < max_threads && pool->thread_count < THREAD_POOL_MAX_THREADS) {
        add_thread(pool);
    }
    bool is_accepted = pool->thread_count > 0;
    if (is_accepted) {
        pool->job_count++;
        list_push_back(is_urgent ? &pool->urgent : &pool->queue, job);
    }
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->wake);
    return is_accepted;
}

bool thread_pool_cancel(struct thread_pool *pool, struct list_link *job)
{
    pthread_mutex_lock(&pool->lock);
    bool is_queued = list_contains(job);
    if (is_queued) {
        pool->job_count--;
        list_remove(job);
    }
    pthread_mutex_unlock(&pool->lock);
    return is_queued;
}

void thread_pool_stop(struct thread_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    size_t count = pool->thread_count;
    pool->thread_count = 0;
    pool->is_stopping = true;
    pthread_cond_broadcast(&pool->wake);
    pthread_mutex_unlock(&pool->lock);
    for (size_t i = 0; i < count; i++) {
        pthread_join(pool->threads[i], NULL);
    }
    for (struct list_link *job; (job = next_job(pool)) != NULL;) {
        pool->settings.finish(job, STATUS_CLOSED);
    }
}

void thread_pool_free(struct thread_pool *pool)
{
    if (pool != NULL) {
        thread_pool_stop(pool);
        pthread_cond_destroy(&pool->wake);
        pthread_mutex_destroy(&pool->lock);
        free(pool);
    }
}
