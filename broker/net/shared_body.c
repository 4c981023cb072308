/* The cache of shared response bodies: a short list, in which each body has one reference. */
#include "broker/net/shared_body.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/net/connection.h"
#include "io/clock.h"

enum { MAX_BODIES = 4, KEEP_MS = 1000 };

static struct shared_body *body_of(struct list_link *link)
{
    return container_of(link, struct shared_body, link);
}

static void evict(struct shared_body *body)
{
    list_remove(&body->link);
    buffer_free(&body->key);
    body->shard->connections->responses.used_bytes += body->bytes.length;
    shared_body_unref(body);
}

struct shared_body *shared_body_find(struct shard *shard, struct view key)
{
    const struct list *cache = &shard->connections->shared_bodies;
    for (struct list_link *at = list_first(cache); at != NULL; at = list_next(cache, at)) {
        if (view_equal(buffer_view(&body_of(at)->key), key)) {
            return body_of(at);
        }
    }
    return NULL;
}

struct shared_body *shared_body_add(struct shard *shard, struct buffer *key, struct view bytes,
                                    struct view error_codes)
{
    struct list *cache = &shard->connections->shared_bodies;
    int count = (int)list_length(cache);
    if (count == MAX_BODIES) {
        evict(body_of(list_first(cache)));
    }
    struct shared_body *body = memory_new(sizeof *body);
    *body = (struct shared_body){
        .shard = shard, .references = 1, .expires_ms = clock_monotonic_ms() + KEEP_MS, .key = *key};
    *key = (struct buffer){0};
    buffer_append(&body->bytes, bytes.data, bytes.length);
    if (error_codes.length > 0) {
        buffer_append(&body->error_codes, error_codes.data, error_codes.length);
    }
    list_push_back(cache, &body->link);
    return body;
}

struct shared_body *shared_body_ref(struct shared_body *body)
{
    body->references++;
    return body;
}

void shared_body_unref(struct shared_body *body)
{
    if (body == NULL || --body->references > 0) {
        return;
    }
    assert(!list_contains(&body->link));
    response_budget_release(body->shard, body->bytes.length);
    buffer_free(&body->bytes);
    buffer_free(&body->error_codes);
    free(body);
}

static void sent(const void *data, size_t length, void *body)
{
    (void)data;
    (void)length;
    shared_body_unref(body);
}

void shared_body_send(struct shared_body *body, size_t offset, struct evbuffer *out)
{
    assert(offset < body->bytes.length);
    evbuffer_add_reference(out, body->bytes.data + offset, body->bytes.length - offset, sent,
                           shared_body_ref(body));
}

void shared_bodies_expire(struct shard *shard, uint64_t now_ms)
{
    const struct list *cache = &shard->connections->shared_bodies;
    struct list_link *link = list_first(cache);
    while (link != NULL && body_of(link)->expires_ms <= now_ms) {
        struct list_link *next = list_next(cache, link);
        evict(body_of(link));
        link = next;
    }
}
