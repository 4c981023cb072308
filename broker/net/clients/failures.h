/* Reports clients that keep failing to io/problems.h, which decides when that has lasted. */
#ifndef OTTLA_BROKER_NET_CLIENTS_FAILURES_H
#define OTTLA_BROKER_NET_CLIENTS_FAILURES_H

#include "base/view.h"

struct connection;

/* A request of a producer or consumer has got this error. The topic may be null. */
void client_failed_request(const struct connection *connection, struct view client_id,
                           const char *api, int16_t code, struct view topic);

/* A login or a handshake from this host:port is rejected. The user may be null. */
void client_failed_login(struct view listener, struct view address, struct view user,
                         const char *reason);

#endif
