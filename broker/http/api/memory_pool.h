/* The memory of running API requests, as a share of ottla.memory.bytes. A request reserves memory
 * before it allocates, and keeps the reservation until it ends. Any thread may call these. */
#ifndef OTTLA_BROKER_HTTP_API_MEMORY_POOL_H
#define OTTLA_BROKER_HTTP_API_MEMORY_POOL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* One request's reservation. Starts zeroed. */
struct memory_account {
    size_t bytes;
    size_t shared_bytes; /* the part that comes from the pool's shared bytes */
    bool is_extra;       /* beyond the limit on threads, so it has no bytes of its own */
};

struct memory_pool {
    size_t own_bytes;     /* each request has these without waiting */
    size_t shared_bytes;  /* all requests share these */
    size_t request_bytes; /* one request at a time may go beyond them, up to this */
    atomic_int waiter_count;

    pthread_mutex_t lock;
    pthread_cond_t released;
    size_t used_bytes;                    /* of the shared ones */
    const struct memory_account *largest; /* that one request; null: none */
};

/* Derives the shares from the node's whole budget. */
void memory_pool_init(struct memory_pool *pool, size_t budget_bytes);
void memory_pool_destroy(struct memory_pool *pool);

/* Raises the reservation to `bytes`, which is at most request_bytes. False after ten seconds of
 * waiting, or once `is_cancelled` is set. */
bool memory_pool_reserve(struct memory_pool *pool, struct memory_account *account, size_t bytes,
                         const atomic_bool *is_cancelled);

/* Ends the reservation, after the request has freed its memory. */
void memory_pool_release(struct memory_pool *pool, struct memory_account *account);

#endif
