/* A session's connections have one principal and one address, so only that client may reuse it. */
#include "features/http/api/session_pool.h"

#include <assert.h>
#include <event2/event.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "io/clock.h"

enum { SESSIONS_MAX = 8, IDLE_S = 15 };
enum { MUTE_WAIT_MS = 1000 }; /* a shorter throttle time only delays the response */

struct muted_user {
    UT_hash_handle hh;
    char *name;
    uint64_t until_ms;
};

struct session_pool {
    struct event_base *base;
    const struct http_api *api;
    struct list entries; /* oldest first */
    int count;
    struct muted_user *muted;
    uint64_t next_sweep_ms;
    struct buffer producers; /* struct producer_identity: as many as have written at once */
};

struct entry {
    struct list_link link;
    struct session_pool *pool;
    char *user;
    char *host;
    char *groups; /* null: none */
    void *session;
    struct event *expiry;
};

static struct view host_of(const struct principal *principal)
{
    const uint8_t *colon = memrchr(principal->address.data, ':', principal->address.length);
    assert(colon != NULL);
    return (struct view){principal->address.data, (size_t)(colon - principal->address.data)};
}

/* Frees the entry, and returns its session. */
static void *remove_entry(struct list_link *link)
{
    struct entry *entry = container_of(link, struct entry, link);
    void *session = entry->session;
    assert(entry->pool->count > 0);
    entry->pool->count--;
    list_remove(link);
    event_free(entry->expiry);
    free(entry->user);
    free(entry->host);
    free(entry->groups);
    free(entry);
    return session;
}

static void expired(evutil_socket_t fd, short what, void *argument)
{
    struct session_pool *pool = ((struct entry *)argument)->pool;
    (void)fd;
    (void)what;
    pool->api->free_session(remove_entry(&((struct entry *)argument)->link));
    if (pool->count == 0) {
        malloc_trim(0); /* the last page is closed */
    }
}

static void forget_mutes(struct session_pool *pool, uint64_t now_ms)
{
    struct muted_user *user;
    struct muted_user *next;
    HASH_ITER(hh, pool->muted, user, next) {
        if (user->until_ms <= now_ms) {
            HASH_DEL(pool->muted, user); // NOLINT(clang-analyzer-unix.Malloc): `next` was saved
            free(user->name);
            free(user);
        }
    }
}

static struct muted_user *find_muted(const struct session_pool *pool, struct view name)
{
    struct muted_user *user;
    HASH_FIND(hh, pool->muted, name.data, name.length, user);
    return user;
}

struct session_pool *session_pool_new(struct event_base *base, const struct http_api *api)
{
    struct session_pool *pool = memory_new(sizeof *pool);
    *pool = (struct session_pool){base, api};
    list_init(&pool->entries);
    return pool;
}

void session_pool_free(struct session_pool *pool)
{
    if (pool == NULL) {
        return;
    }
    struct list_link *next;
    for (struct list_link *at = list_first(&pool->entries); at != NULL; at = next) {
        next = list_next(&pool->entries, at);
        pool->api->free_session(remove_entry(at));
    }
    forget_mutes(pool, UINT64_MAX);
    buffer_free(&pool->producers);
    free(pool);
}

static void *take_session(struct session_pool *pool, const struct principal *principal)
{
    struct entry *newest = NULL;
    LIST_EACH(struct entry, entry, &pool->entries, link) {
        if (view_is(principal->user, entry->user) && view_is(host_of(principal), entry->host) &&
            (entry->groups != NULL ? view_is(principal->groups, entry->groups)
                                   : principal->groups.length == 0)) {
            newest = entry;
        }
    }
    return newest != NULL ? remove_entry(&newest->link) : NULL;
}

void session_pool_lend(struct session_pool *pool, struct http_api_call *call)
{
    const struct muted_user *user = find_muted(pool, call->principal.user);
    struct buffer *producers = &pool->producers;
    int64_t muted_ms = user != NULL ? (int64_t)(user->until_ms - clock_monotonic_ms()) : 0;
    call->muted_s = muted_ms > MUTE_WAIT_MS ? (int)(muted_ms / 1000) : 0;
    if (call->session == NULL) {
        call->session = take_session(pool, &call->principal);
    }
    if (producers->length > 0 && call->producer.next_epoch == 0 &&
        strcmp(call->method, "POST") == 0) {
        producers->length -= sizeof call->producer;
        memcpy(&call->producer, producers->data + producers->length, sizeof call->producer);
    }
}

void session_pool_note(struct session_pool *pool, struct http_api_call *call)
{
    if (call->producer.next_epoch > 0) {
        buffer_append(&pool->producers, &call->producer, sizeof call->producer);
        call->producer = (struct producer_identity){0};
    }
    if (call->delay_ms <= MUTE_WAIT_MS) {
        return;
    }
    uint64_t now_ms = clock_monotonic_ms();
    if (now_ms >= pool->next_sweep_ms) {
        pool->next_sweep_ms = now_ms + MUTE_WAIT_MS;
        forget_mutes(pool, now_ms);
    }
    struct view name = call->principal.user;
    struct muted_user *user = find_muted(pool, name);
    if (user == NULL) {
        user = memory_new_zero(1, sizeof *user);
        user->name = view_copy_text(name);
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): uthash unlinks a user that is freed */
        HASH_ADD_KEYPTR(hh, pool->muted, user->name, name.length, user);
    }
    user->until_ms = max_u64(user->until_ms, now_ms + (uint64_t)call->delay_ms);
}

void session_pool_put(struct session_pool *pool, const struct principal *principal, void *session)
{
    if (session == NULL) {
        return;
    }
    struct entry *entry = memory_new(sizeof *entry);
    *entry = (struct entry){
        .pool = pool,
        .user = view_copy_text(principal->user),
        .host = view_copy_text(host_of(principal)),
        .groups = principal->groups.length > 0 ? view_copy_text(principal->groups) : NULL,
        .session = session,
        .expiry = evtimer_new(pool->base, expired, entry)};
    event_add(entry->expiry, &(struct timeval){IDLE_S, 0});
    list_push_back(&pool->entries, &entry->link);
    if (++pool->count > SESSIONS_MAX) {
        pool->api->free_session(remove_entry(list_first(&pool->entries)));
    }
}
