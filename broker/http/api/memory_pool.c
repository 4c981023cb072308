/* Requests grow while they hold memory. That cannot deadlock, because one of them may always grow
 * beyond the shared bytes, and so ends. */
#include "broker/http/api/memory_pool.h"

#include <assert.h>
#include <malloc.h>
#include <time.h>

enum { OWN_PART = 256, SHARED_PART = 16, REQUEST_PART = 4, USEFUL_REQUEST_BYTES = 32 << 20 };
enum { WAIT_STEP_NS = 100000000, WAIT_MAX_S = 10, SECOND_NS = 1000000000 };

void memory_pool_init(struct memory_pool *pool, size_t budget_bytes)
{
    size_t half = budget_bytes / 2;
    size_t min_bytes = half < USEFUL_REQUEST_BYTES ? half : USEFUL_REQUEST_BYTES;
    size_t request_bytes = budget_bytes / REQUEST_PART;
    *pool = (struct memory_pool){budget_bytes / OWN_PART, budget_bytes / SHARED_PART,
                                 request_bytes > min_bytes ? request_bytes : min_bytes};
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->released, NULL);
}

void memory_pool_destroy(struct memory_pool *pool)
{
    assert(pool->used_bytes == 0 && pool->largest == NULL);
    pthread_cond_destroy(&pool->released);
    pthread_mutex_destroy(&pool->lock);
}

static bool try_reserve(struct memory_pool *pool, struct memory_account *account, size_t bytes)
{
    size_t others = pool->used_bytes - account->shared_bytes;
    size_t own_bytes = account->is_extra ? 0 : pool->own_bytes;
    size_t wanted = bytes > own_bytes ? bytes - own_bytes : 0;
    if (pool->largest != account && others + wanted <= pool->shared_bytes) {
        account->shared_bytes = wanted;
    } else if (pool->largest == NULL || pool->largest == account) {
        pool->largest = account;
        account->shared_bytes = 0;
    } else {
        return false;
    }
    pool->used_bytes = others + account->shared_bytes;
    account->bytes = bytes;
    return true;
}

bool memory_pool_reserve(struct memory_pool *pool, struct memory_account *account, size_t bytes,
                         const atomic_bool *is_cancelled)
{
    assert(bytes <= pool->request_bytes);
    if (bytes <= account->bytes) {
        return true;
    }
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    time_t end_s = now.tv_sec + WAIT_MAX_S;
    pthread_mutex_lock(&pool->lock);
    while (!try_reserve(pool, account, bytes) && now.tv_sec < end_s && !atomic_load(is_cancelled)) {
        long wake_ns = now.tv_nsec + WAIT_STEP_NS;
        const struct timespec wake = {now.tv_sec + wake_ns / SECOND_NS, wake_ns % SECOND_NS};
        atomic_fetch_add(&pool->waiter_count, 1);
        pthread_cond_clockwait(&pool->released, &pool->lock, CLOCK_MONOTONIC, &wake);
        atomic_fetch_sub(&pool->waiter_count, 1);
        clock_gettime(CLOCK_MONOTONIC, &now);
    }
    pthread_mutex_unlock(&pool->lock);
    return account->bytes == bytes;
}

void memory_pool_release(struct memory_pool *pool, struct memory_account *account)
{
    if (account->bytes > pool->shared_bytes) {
        malloc_trim(0); /* the next large request may use another of malloc's arenas */
    }
    pthread_mutex_lock(&pool->lock);
    assert(pool->used_bytes >= account->shared_bytes);
    pool->used_bytes -= account->shared_bytes;
    pool->largest = pool->largest == account ? NULL : pool->largest;
    pthread_cond_broadcast(&pool->released);
    pthread_mutex_unlock(&pool->lock);
    *account = (struct memory_account){0};
}
