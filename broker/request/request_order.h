/* When the requests of a client's connection are begun.
 *
 * A stock broker has one request of a connection under way at a time, and clients count on it: what
 * comes behind a change sees it, also when it was sent before the answer. Here several are under
 * way, so that a reader that waits for records holds up nobody; but a request that changes
 * something (service.h) is waited for by all behind it. Batches alone follow each other at once:
 * their partitions keep the order.
 */
#ifndef OTTLA_BROKER_REQUEST_REQUEST_ORDER_H
#define OTTLA_BROKER_REQUEST_REQUEST_ORDER_H

struct connection;
struct request;

/* One more came: it is begun when it need not wait. What other nodes ask never does. */
void requests_add(struct connection *connection, struct request *request);

/* One was answered: begins those that need not wait any more, in their order. Not for who is in the
 * middle of another request, as what is begun may be done at once. */
void requests_begin(struct connection *connection);

/* The client has gone: those that were not begun are over. */
void requests_forget(struct connection *connection);

/* The connection is closed: cancels the requests that wait for something on its behalf. */
void requests_cancel(struct connection *connection);

/* Writes the responses that are due, in the order of the requests (to another node: as they come),
 * and frees their requests. */
void requests_write_responses(struct connection *connection);

#endif
