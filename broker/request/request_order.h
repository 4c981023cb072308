/* When the requests of a client's connection are begun.
 *
 * Kafka serves one request of a connection at a time, and clients rely on it: a request sees the
 * changes before it, and no response shows an older state than the previous one. So a request waits
 * for all earlier ones, with two exceptions. Produce requests follow each other at once, and so do
 * OffsetCommit requests, because their partitions and coordinators keep the order. A change does
 * not wait for a read, such as a waiting Fetch.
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
