/* One buffer under a lock. The HTTP thread hands it to evhttp whole. */
#include "features/http/api/outbox.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/memory.h"
#include "features/http/response.h"
#include "io/clock.h"

enum { SMALL_BYTES = 64 * 1024, POOL_PART = 4, WAIT_STEP_MS = 20 };

struct outbox {
    struct memory_pool *unsent;
    const char *content_type;
    pthread_mutex_t lock;
    struct buffer parts;
    atomic_size_t unread_bytes; /* those, and the connection's as of the last outbox_send */
    atomic_bool is_gone;
};

struct outbox *outbox_new(struct memory_pool *unsent, const char *content_type)
{
    struct outbox *outbox = memory_new_zero(1, sizeof *outbox);
    outbox->unsent = unsent;
    outbox->content_type = content_type;
    pthread_mutex_init(&outbox->lock, NULL);
    return outbox;
}

void outbox_add(struct outbox *outbox, struct buffer *part)
{
    pthread_mutex_lock(&outbox->lock);
    memory_pool_add(outbox->unsent, part->length);
    buffer_append(&outbox->parts, part->data, part->length);
    outbox->unread_bytes += part->length;
    pthread_mutex_unlock(&outbox->lock);
    buffer_free(part);
}

bool outbox_await_room(struct outbox *outbox, int wait_ms, const atomic_bool *is_cancelled)
{
    const struct memory_pool *pool = outbox->unsent;
    size_t before = SIZE_MAX;
    uint64_t end_ms = 0;
    while (!atomic_load(&outbox->is_gone)) {
        size_t bytes = outbox->unread_bytes;
        if (bytes <= SMALL_BYTES ||
            (bytes <= pool->max_bytes / POOL_PART && pool->used_bytes < memory_pool_limit(pool))) {
            return true;
        }
        end_ms = bytes < before ? clock_monotonic_ms() + (uint64_t)wait_ms : end_ms;
        before = bytes;
        if (clock_monotonic_ms() > end_ms || atomic_load(is_cancelled)) {
            break;
        }
        poll(NULL, 0, WAIT_STEP_MS);
    }
    return false;
}

bool outbox_is_busy(const struct outbox *outbox)
{
    return outbox->unread_bytes > 0;
}

void outbox_send(struct outbox *outbox, struct evhttp_request *request)
{
    pthread_mutex_lock(&outbox->lock);
    if (request == NULL) {
        atomic_store(&outbox->is_gone, true);
        memory_pool_remove(outbox->unsent, outbox->parts.length);
        buffer_free(&outbox->parts);
        outbox->unread_bytes = 0;
    } else {
        struct bufferevent *stream =
            evhttp_connection_get_bufferevent(evhttp_request_get_connection(request));
        if (outbox->parts.length > 0) {
            struct evbuffer *part = evbuffer_new();
            http_response_add(part, &outbox->parts, outbox->unsent);
            http_respond_in_part(request, outbox->content_type, part);
            evbuffer_free(part);
            bufferevent_disable(stream, EV_READ); /* a write enables it, but the body is lent */
        }
        outbox->unread_bytes = evbuffer_get_length(bufferevent_get_output(stream));
    }
    pthread_mutex_unlock(&outbox->lock);
}

void outbox_free(struct outbox *outbox)
{
    if (outbox != NULL) {
        assert(outbox->parts.length == 0);
        pthread_mutex_destroy(&outbox->lock);
        free(outbox);
    }
}
