/* A broker that is cut off from the cluster closes the connections of clients that keep asking it
 * for leaders, so that they ask another broker. Most clients ask the broker that they are connected
 * to for as long as it responds, and would wait for partitions that work. */
#ifndef OTTLA_BROKER_REQUEST_ISOLATION_H
#define OTTLA_BROKER_REQUEST_ISOLATION_H

#include <stdbool.h>

struct request;

/* Takes a request with its encoded response if its connection is to be closed instead. Never a
 * connection's first one with an error, so a tool can always get this broker's view. */
bool isolation_takes(struct request *request);

#endif
