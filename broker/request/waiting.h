/* Moves the memory of requests that may wait from the frame budget, which writes need, to a share
 * of its own (CLIENT_WAITING).
 *
 * Any request but a Produce may wait, and so may every request that is queued behind one. These
 * move when they arrive, while the share is less than half full. Above that, connections with such
 * a request are not read further, and handlers ask before they begin a long wait.
 *
 * Long waits are JoinGroup, SyncGroup, a long poll, and the wait for a leader or an active
 * controller. A request that may not wait gets its response at once, and its connection pauses.
 * A waiting Fetch holds no records. */
#ifndef OTTLA_BROKER_REQUEST_WAITING_H
#define OTTLA_BROKER_REQUEST_WAITING_H

#include <stdbool.h>

struct request;

/* A client's request has arrived, and its response has been written. */
void waiting_begin(struct request *request);
void waiting_end(struct request *request);

/* Whether the request may wait for other clients or for time. If not, its connection is paused, and
 * the caller responds at once. On the request's origin shard, while no other one has it. */
bool waiting_admits(struct request *request);

#endif
