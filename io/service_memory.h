/* The memory account that all services of a process share: their part of ottla.memory.bytes.
 *
 * A service counts its bytes in pools, each with a max. All pools share half of the budget. When
 * that is used up, their limits fall, but never below a sixteenth of their max. Beside that half,
 * one large request at a time has room of its own. Any thread may call these functions.
 *
 * At their minimums, each port can still read two bodies, each service can send one response,
 * and the remote store and each mirror can run one transfer. The minimums add up to about 1/5 of
 * the budget. They and the fixed pools may exceed the half, and a response is counted only once
 * it exists.
 *
 * A large request of each other service runs beside the first if it fits the common half. A
 * service's large requests start in the order in which they asked, and the services take turns. */
#ifndef OTTLA_IO_SERVICE_MEMORY_H
#define OTTLA_IO_SERVICE_MEMORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/list.h"

enum memory_service {
    MEMORY_HTTP_API,
    MEMORY_REGISTRY,
    MEMORY_REST_PROXY,
    MEMORY_MQTT,
    MEMORY_REMOTE,
    MEMORY_MIRROR,
    MEMORY_SERVICES
};

enum memory_use {
    MEMORY_INPUT,   /* HTTP bodies, MQTT packets */
    MEMORY_SMALL,   /* the first bytes of each running request */
    MEMORY_WORK,    /* its further bytes; uncommitted messages and batches; objects in transfer */
    MEMORY_LARGE,   /* the one request of a service that goes beyond those two */
    MEMORY_OUTPUT,  /* unsent responses and packets */
    MEMORY_CLIENTS, /* consumer instances, subscriptions */
    MEMORY_STORED,  /* MQTT sessions and retained messages */
    MEMORY_CACHE,
    MEMORY_INDEX,
    MEMORY_USES
};

struct service_memory;

struct memory_pool {
    struct service_memory *account;
    enum memory_service service;
    size_t max_bytes;
    atomic_size_t used_bytes;
};

/* The memory of one request. Its owner sets the upper part, and zeroes the rest. */
struct memory_reservation {
    struct service_memory *account;
    enum memory_service service;
    bool is_extra; /* beyond the limit on threads, so it takes nothing of MEMORY_SMALL */

    size_t bytes;
    size_t charged[MEMORY_USES];
    struct list_link turn; /* among the service's large requests */
    struct list_link link; /* among those of all services */
};

/* An empty account with one reference. `budget_bytes` is the whole budget of the process. */
struct service_memory *service_memory_new(size_t budget_bytes);
struct service_memory *service_memory_ref(struct service_memory *account);
/* Null is allowed. */
void service_memory_unref(struct service_memory *account);

/* The budget that the account was made for. */
size_t service_memory_budget(const struct service_memory *account);

/* The sum of a service's pools. */
size_t service_memory_used(const struct service_memory *account, enum memory_service service);

/* The pool lives as long as the account. */
struct memory_pool *service_memory_pool(struct service_memory *account, enum memory_service service,
                                        enum memory_use use);

/* The bytes that the pool may hold now. It may hold more already, and should then not grow. An
 * owner that cannot give memory back keeps to max_bytes instead, and so lowers the other limits. */
size_t memory_pool_limit(const struct memory_pool *pool);

/* These only count, so they cannot fail. */
void memory_pool_add(struct memory_pool *pool, size_t bytes);
void memory_pool_remove(struct memory_pool *pool, size_t bytes);

/* Changes one holder's part of the pool from `*charged` to `bytes`, and stores that. */
void memory_pool_charge(struct memory_pool *pool, size_t *charged, size_t bytes);

/* Raises the reservation to `bytes`, which is at most the max of MEMORY_LARGE. False after
 * `wait_ms`, which may be 0, or once `is_cancelled` is set. */
bool memory_reserve(struct memory_reservation *reservation, size_t bytes, int wait_ms,
                    const atomic_bool *is_cancelled);

/* Gives back all that is reserved, after the request has freed its memory. */
void memory_release(struct memory_reservation *reservation);

/* Whether a request waits for memory that this service's requests may hold. */
bool service_memory_is_wanted(const struct service_memory *account, enum memory_service service);

#endif
