/* The parts of a streamed response, on their way from a request's thread to the HTTP thread. */
#ifndef OTTLA_FEATURES_HTTP_API_OUTBOX_H
#define OTTLA_FEATURES_HTTP_API_OUTBOX_H

#include "base/buffer.h"
#include "io/service_memory.h"

struct evhttp_request;
struct outbox;

/* For the request's thread. Parts count in `unsent` until the socket has them. `content_type` is
 * static. outbox_add takes the bytes, and empties `part`. */
struct outbox *outbox_new(struct memory_pool *unsent, const char *content_type);
void outbox_add(struct outbox *outbox, struct buffer *part);

/* Waits while the client has a quarter of the pool to read, or less if the pool is full. False if
 * it reads nothing for `wait_ms` or is gone, or once `is_cancelled` is set. */
bool outbox_await_room(struct outbox *outbox, int wait_ms, const atomic_bool *is_cancelled);

/* For the HTTP thread: whether it has unsent bytes, so that outbox_send has work. */
bool outbox_is_busy(const struct outbox *outbox);

/* Passes new parts on, and notes the progress of earlier ones. `request` is null if it is gone. */
void outbox_send(struct outbox *outbox, struct evhttp_request *request);

/* After a last outbox_send. Null is allowed. */
void outbox_free(struct outbox *outbox);

#endif
