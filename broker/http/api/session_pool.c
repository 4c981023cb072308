/* A session's connections have one principal and one address, so only that client may reuse it. */
#include "broker/http/api/session_pool.h"

#include <assert.h>
#include <event2/event.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"

enum { SESSIONS_MAX = 8, IDLE_S = 15 };

struct session_pool {
    struct event_base *base;
    const struct http_api *api;
    struct list entries; /* oldest first */
    int count;
};

struct entry {
    struct list_link link;
    struct session_pool *pool;
    char *user;
    char *host;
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
    free(pool);
}

void *session_pool_take(struct session_pool *pool, const struct principal *principal)
{
    struct entry *newest = NULL;
    for (struct list_link *at = list_first(&pool->entries); at != NULL;
         at = list_next(&pool->entries, at)) {
        struct entry *entry = container_of(at, struct entry, link);
        if (view_is(principal->user, entry->user) && view_is(host_of(principal), entry->host)) {
            newest = entry;
        }
    }
    return newest != NULL ? remove_entry(&newest->link) : NULL;
}

void session_pool_put(struct session_pool *pool, const struct principal *principal, void *session)
{
    if (session == NULL) {
        return;
    }
    struct entry *entry = memory_new(sizeof *entry);
    *entry = (struct entry){.pool = pool,
                            .user = view_copy_text(principal->user),
                            .host = view_copy_text(host_of(principal)),
                            .session = session,
                            .expiry = evtimer_new(pool->base, expired, entry)};
    event_add(entry->expiry, &(struct timeval){IDLE_S, 0});
    list_push_back(&pool->entries, &entry->link);
    if (++pool->count > SESSIONS_MAX) {
        pool->api->free_session(remove_entry(list_first(&pool->entries)));
    }
}
