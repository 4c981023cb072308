/* A FIFO queue under one mutex. */
#include "storage/log_read_pool.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/block_pool.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "storage/log_direct.h"

struct log_read_pool {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct list queue;
    const char *name;
    size_t thread_count;
    atomic_size_t job_count; /* queued or running */
    bool has_warned;
    bool is_stopping;
    void (*finish)(struct log_job *job, enum status status);
    pthread_t threads[LOG_READ_POOL_THREADS];
};

enum { IDLE_PAGES_S = 2 };

_Static_assert((int)LOG_DIRECT_BYTES <= (int)BLOCK_REGION_BYTES, "a region holds a direct write");

static void free_pages(uint8_t **pages)
{
    if (*pages != NULL) {
        munmap(*pages, BLOCK_REGION_BYTES);
        *pages = NULL;
    }
}

/* An idle thread returns its pages to the system. */
static void wait_for_job(struct log_read_pool *pool, uint8_t **pages)
{
    const struct timespec until = {.tv_sec = (time_t)(clock_monotonic_ms() / 1000 + IDLE_PAGES_S)};
    if (*pages == NULL) {
        pthread_cond_wait(&pool->wake, &pool->lock);
    } else if (pthread_cond_clockwait(&pool->wake, &pool->lock, CLOCK_MONOTONIC, &until) != 0) {
        free_pages(pages);
    }
}

static void *reader_main(void *context)
{
    struct log_read_pool *pool = context;
    uint8_t *pages = NULL;
    pthread_setname_np(pthread_self(), pool->name);
    pthread_mutex_lock(&pool->lock);
    while (!pool->is_stopping) {
        struct list_link *link = list_pop_front(&pool->queue);
        if (link == NULL) {
            wait_for_job(pool, &pages);
            continue;
        }
        pthread_mutex_unlock(&pool->lock);
        struct log_job *job = container_of(link, struct log_job, link);
        if (job->wants_pages && pages == NULL) {
            pages = block_region_map(); /* one huge page is a cheaper request for the device */
        }
        job->pages = pages;
        enum status status = job->run(job);
        /* Before `finish`, or the job that follows this one would start another thread. */
        size_t jobs_before = atomic_fetch_sub(&pool->job_count, 1);
        assert(jobs_before > 0);
        pool->finish(job, status);
        pthread_mutex_lock(&pool->lock);
    }
    pthread_mutex_unlock(&pool->lock);
    free_pages(&pages);
    return NULL;
}

struct log_read_pool *log_read_pool_new(const char *name,
                                        void (*finish)(struct log_job *job, enum status status))
{
    assert(finish != NULL);
    struct log_read_pool *pool = memory_new_zero(1, sizeof *pool);
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->wake, NULL);
    list_init(&pool->queue);
    pool->finish = finish;
    pool->name = name;
    return pool;
}

static void add_thread(struct log_read_pool *pool)
{
    assert(pool->thread_count < LOG_READ_POOL_THREADS);
    if (pthread_create(&pool->threads[pool->thread_count], NULL, reader_main, pool) == 0) {
        pool->thread_count++;
    } else if (pool->thread_count == 0 && !pool->has_warned) {
        pool->has_warned = true;
        log_warn("log", "Cannot start a %s thread; its work will hold up other threads.",
                 pool->name);
    }
}

bool log_read_pool_submit(struct log_read_pool *pool, struct log_job *job, size_t max_threads)
{
    assert(job->run != NULL && !list_contains(&job->link));
    pthread_mutex_lock(&pool->lock);
    assert(!pool->is_stopping || pool->thread_count == 0);
    if (!pool->is_stopping && pool->job_count >= pool->thread_count &&
        pool->thread_count < max_threads && pool->thread_count < LOG_READ_POOL_THREADS) {
        add_thread(pool);
    }
    bool is_accepted = pool->thread_count > 0;
    if (is_accepted) {
        pool->job_count++;
        list_push_back(&pool->queue, &job->link);
    }
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->wake);
    return is_accepted;
}

void log_read_pool_stop(struct log_read_pool *pool)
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
    struct list_link *link;
    while ((link = list_pop_front(&pool->queue)) != NULL) {
        pool->finish(container_of(link, struct log_job, link), STATUS_CLOSED);
    }
}

void log_read_pool_free(struct log_read_pool *pool)
{
    assert(pool->thread_count == 0 && list_is_empty(&pool->queue));
    pthread_cond_destroy(&pool->wake);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}
