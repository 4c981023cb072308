/* Requests grow while they hold memory. That cannot deadlock: each service has one place in the
 * queue of large requests, and the first of that queue may always grow, and so ends. */
#include "io/service_memory.h"

#include <assert.h>
#include <malloc.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include "base/memory.h"
#include "base/min_max.h"

enum { COMMON_PART = 2, REQUEST_PART = 4, SMALL_REQUEST_PART = 256, IDLE_PART = 64 };
enum { USEFUL_REQUEST_BYTES = 32 << 20, GUARANTEED_PART = 16 };
enum { WAIT_STEP_MS = 100, MILLISECOND_NS = 1000000, SECOND_MS = 1000 };

#define HTTP_PARTS [MEMORY_INPUT] = 32, [MEMORY_SMALL] = 32, [MEMORY_WORK] = 16, [MEMORY_OUTPUT] = 8

/* The budget divided by this is the max of a pool. */
static const uint8_t parts[MEMORY_SERVICES][MEMORY_USES] = {
    [MEMORY_HTTP_API] = {HTTP_PARTS},
    [MEMORY_REGISTRY] = {HTTP_PARTS},
    [MEMORY_REST_PROXY] = {HTTP_PARTS, [MEMORY_CLIENTS] = 8},
    [MEMORY_MQTT] = {[MEMORY_INPUT] = 16,
                     [MEMORY_WORK] = 16,
                     [MEMORY_OUTPUT] = 16,
                     [MEMORY_CLIENTS] = 16,
                     [MEMORY_STORED] = 4,
                     [MEMORY_CACHE] = 32,
                     [MEMORY_INDEX] = 16},
    [MEMORY_REMOTE] = {[MEMORY_WORK] = 8, [MEMORY_CACHE] = 8},
    [MEMORY_MIRROR] = {[MEMORY_WORK] = 8},
};

struct service_memory {
    atomic_int references;
    size_t budget_bytes;
    struct memory_pool pools[MEMORY_SERVICES][MEMORY_USES];
    atomic_size_t first_bytes; /* of the first large request, which is outside the common half */
    atomic_int waiters[MEMORY_SERVICES];
    atomic_int large_waiters; /* they wait for a request of another service */

    pthread_mutex_t lock; /* for reservations */
    pthread_cond_t released;
    struct list turns[MEMORY_SERVICES]; /* the reservations that are large, or wait to be */
    struct list large;                  /* the first of each of those lists, oldest first */
};

struct service_memory *service_memory_new(size_t budget_bytes)
{
    struct service_memory *account = memory_new_zero(1, sizeof *account);
    size_t request_bytes =
        max_u64(budget_bytes / REQUEST_PART, min_u64(budget_bytes / 2, USEFUL_REQUEST_BYTES));
    account->references = 1;
    account->budget_bytes = budget_bytes;
    for (enum memory_service service = 0; service < MEMORY_SERVICES; service++) {
        for (enum memory_use use = 0; use < MEMORY_USES; use++) {
            size_t part = parts[service][use];
            account->pools[service][use] =
                (struct memory_pool){account, service, part > 0 ? budget_bytes / part : 0};
        }
        account->pools[service][MEMORY_LARGE].max_bytes = request_bytes;
        list_init(&account->turns[service]);
    }
    pthread_mutex_init(&account->lock, NULL);
    pthread_cond_init(&account->released, NULL);
    list_init(&account->large);
    return account;
}

struct service_memory *service_memory_ref(struct service_memory *account)
{
    account->references++;
    return account;
}

void service_memory_unref(struct service_memory *account)
{
    if (account != NULL && --account->references == 0) {
        assert(list_is_empty(&account->large));
        pthread_cond_destroy(&account->released);
        pthread_mutex_destroy(&account->lock);
        free(account);
    }
}

size_t service_memory_budget(const struct service_memory *account)
{
    return account->budget_bytes;
}

size_t service_memory_used(const struct service_memory *account, enum memory_service service)
{
    size_t bytes = 0;
    for (enum memory_use use = 0; use < MEMORY_USES; use++) {
        bytes += account->pools[service][use].used_bytes;
    }
    return bytes;
}

struct memory_pool *service_memory_pool(struct service_memory *account, enum memory_service service,
                                        enum memory_use use)
{
    assert(service < MEMORY_SERVICES && account->pools[service][use].max_bytes > 0);
    return &account->pools[service][use];
}

/* Pools --------------------------------------------------------------------------------------- */

static size_t total_bytes(const struct service_memory *account)
{
    size_t bytes = 0;
    for (enum memory_service service = 0; service < MEMORY_SERVICES; service++) {
        bytes += service_memory_used(account, service);
    }
    return bytes;
}

/* The part of the common half that all but `own_bytes` leave. */
static size_t room_for(const struct service_memory *account, size_t own_bytes)
{
    size_t capacity = account->budget_bytes / COMMON_PART + account->first_bytes + own_bytes;
    return capacity - min_u64(total_bytes(account), capacity);
}

size_t memory_pool_limit(const struct memory_pool *pool)
{
    const struct service_memory *account = pool->account;
    size_t own_bytes = service_memory_used(account, pool->service);
    if (total_bytes(account) <= own_bytes + account->budget_bytes / IDLE_PART) {
        return pool->max_bytes; /* MQTT's pools alone add up to more than the half */
    }
    return max_u64(min_u64(room_for(account, pool->used_bytes), pool->max_bytes),
                   pool->max_bytes / GUARANTEED_PART);
}

void memory_pool_add(struct memory_pool *pool, size_t bytes)
{
    pool->used_bytes += bytes;
}

void memory_pool_remove(struct memory_pool *pool, size_t bytes)
{
    size_t before = atomic_fetch_sub(&pool->used_bytes, bytes);
    assert(before >= bytes);
}

void memory_pool_charge(struct memory_pool *pool, size_t *charged, size_t bytes)
{
    if (bytes > *charged) {
        memory_pool_add(pool, bytes - *charged);
    } else if (bytes < *charged) {
        memory_pool_remove(pool, *charged - bytes);
    }
    *charged = bytes;
}

/* Reservations -------------------------------------------------------------------------------- */

static void note_first(struct service_memory *account)
{
    struct list_link *first = list_first(&account->large);
    account->first_bytes =
        first != NULL ? container_of(first, struct memory_reservation, link)->charged[MEMORY_LARGE]
                      : 0;
}

static void charge(struct memory_reservation *reservation, size_t small, size_t work, size_t large)
{
    struct service_memory *account = reservation->account;
    struct memory_pool *pools = account->pools[reservation->service];
    memory_pool_charge(&pools[MEMORY_SMALL], &reservation->charged[MEMORY_SMALL], small);
    memory_pool_charge(&pools[MEMORY_WORK], &reservation->charged[MEMORY_WORK], work);
    memory_pool_charge(&pools[MEMORY_LARGE], &reservation->charged[MEMORY_LARGE], large);
    reservation->bytes = small + work + large;
    note_first(account);
}

static bool try_ordinary(struct memory_reservation *reservation, size_t bytes)
{
    const struct service_memory *account = reservation->account;
    const struct memory_pool *small = &account->pools[reservation->service][MEMORY_SMALL];
    const struct memory_pool *work = &account->pools[reservation->service][MEMORY_WORK];
    size_t small_bytes = min_u64(bytes, account->budget_bytes / SMALL_REQUEST_PART);
    size_t small_room = small->max_bytes - small->used_bytes + reservation->charged[MEMORY_SMALL];
    small_bytes = reservation->is_extra ? 0 : min_u64(small_bytes, small_room);
    size_t others = work->used_bytes - reservation->charged[MEMORY_WORK];
    if (bytes > small_bytes && others + bytes - small_bytes > memory_pool_limit(work)) {
        return false;
    }
    charge(reservation, small_bytes, bytes - small_bytes, 0);
    return true;
}

static bool is_large(const struct memory_reservation *reservation)
{
    return reservation->charged[MEMORY_LARGE] > 0;
}

static bool try_reserve(struct memory_reservation *reservation, size_t bytes)
{
    struct service_memory *account = reservation->account;
    struct list *turns = &account->turns[reservation->service];
    if (!is_large(reservation) && try_ordinary(reservation, bytes)) {
        return true;
    }
    list_push_back_once(turns, &reservation->turn);
    if (list_first(turns) != &reservation->turn) {
        return false;
    }
    list_push_back_once(&account->large, &reservation->link);
    bool fits = list_first(&account->large) == &reservation->link ||
                bytes <= room_for(account, reservation->bytes);
    if (fits) {
        charge(reservation, 0, 0, bytes);
    }
    return fits;
}

static void leave_queues(struct memory_reservation *reservation)
{
    if (list_contains(&reservation->link)) {
        list_remove(&reservation->link);
        note_first(reservation->account);
    }
    if (list_contains(&reservation->turn)) {
        list_remove(&reservation->turn);
        pthread_cond_broadcast(&reservation->account->released);
    }
}

static int64_t monotonic_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_MS + now.tv_nsec / MILLISECOND_NS;
}

/* It waits in steps, because only reservations signal that they have given memory back. */
bool memory_reserve(struct memory_reservation *reservation, size_t bytes, int wait_ms,
                    const atomic_bool *is_cancelled)
{
    struct service_memory *account = reservation->account;
    assert(bytes <= account->pools[reservation->service][MEMORY_LARGE].max_bytes);
    if (bytes <= reservation->bytes) {
        return true;
    }
    int64_t now_ms = monotonic_ms();
    int64_t end_ms = now_ms + wait_ms;
    pthread_mutex_lock(&account->lock);
    while (!try_reserve(reservation, bytes) && now_ms < end_ms && !atomic_load(is_cancelled)) {
        int64_t wake_ms = now_ms + WAIT_STEP_MS;
        const struct timespec wake = {wake_ms / SECOND_MS, wake_ms % SECOND_MS * MILLISECOND_NS};
        atomic_int *waiters = list_contains(&reservation->link)
                                  ? &account->large_waiters
                                  : &account->waiters[reservation->service];
        atomic_fetch_add(waiters, 1);
        pthread_cond_clockwait(&account->released, &account->lock, CLOCK_MONOTONIC, &wake);
        atomic_fetch_sub(waiters, 1);
        now_ms = monotonic_ms();
    }
    if (!is_large(reservation)) {
        leave_queues(reservation);
    }
    pthread_mutex_unlock(&account->lock);
    return reservation->bytes == bytes;
}

void memory_release(struct memory_reservation *reservation)
{
    struct service_memory *account = reservation->account;
    if (reservation->bytes > account->pools[reservation->service][MEMORY_WORK].max_bytes) {
        malloc_trim(0); /* the next large request may use another of malloc's arenas */
    }
    pthread_mutex_lock(&account->lock);
    leave_queues(reservation);
    charge(reservation, 0, 0, 0);
    pthread_cond_broadcast(&account->released);
    pthread_mutex_unlock(&account->lock);
}

bool service_memory_is_wanted(const struct service_memory *account, enum memory_service service)
{
    return account->waiters[service] > 0 ||
           (account->large_waiters > 0 && account->pools[service][MEMORY_LARGE].used_bytes > 0);
}
