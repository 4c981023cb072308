/* Large response bodies that equal requests share, so that a shard builds and holds each once.
 *
 * The key holds everything that the body depends on, so a body is never stale. A shard caches the
 * last few for a second. One that leaves the cache while connections still send it counts against
 * the response budget. Only the shard's own thread uses them.
 */
#ifndef OTTLA_BROKER_NET_SHARED_BODY_H
#define OTTLA_BROKER_NET_SHARED_BODY_H

#include <event2/buffer.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/list.h"
#include "base/view.h"

struct shard;

struct shared_body {
    struct list_link link; /* in the cache, oldest first */
    struct shard *shard;
    unsigned references;
    uint64_t expires_ms;
    struct buffer key;
    struct buffer bytes;
    struct buffer error_codes; /* broker/request/accounting.h */
};

/* The cached body with this key, or null. It is borrowed until the callback returns. */
struct shared_body *shared_body_find(struct shard *shard, struct view key);

/* Caches a copy of the body, and takes over the key. The result is borrowed likewise. */
struct shared_body *shared_body_add(struct shard *shard, struct buffer *key, struct view bytes,
                                    struct view error_codes);

/* Takes a reference, and returns the body. */
struct shared_body *shared_body_ref(struct shared_body *body);

/* Drops a reference. Null is allowed. */
void shared_body_unref(struct shared_body *body);

/* Appends the bytes from `offset` on to a connection's output, without a copy. */
void shared_body_send(struct shared_body *body, size_t offset, struct evbuffer *out);

/* Drops the bodies that have expired by then from the cache. */
void shared_bodies_expire(struct shard *shard, uint64_t now_ms);

#endif
