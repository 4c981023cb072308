/* Reports clients that keep failing to io/problems.h, which decides when that has lasted. */
#ifndef OTTLA_BROKER_NET_CLIENTS_FAILURES_H
#define OTTLA_BROKER_NET_CLIENTS_FAILURES_H

#include "base/view.h"

struct connection;

/* An error in a request of a producer or consumer. Each name may be null. */
struct client_failure {
    struct view client_id;
    const char *api;
    int16_t code;
    const char *reason; /* the response's error message, or null */
    bool is_of_write;   /* so it also counts if the client retries it */
    struct view topic;
    struct view group;
    struct view transactional_id;
};

/* Notes the failure, unless a sound client gets it too. */
void client_failed_request(struct connection *connection, const struct client_failure *failure);

/* The client has written to the topic, so its retried errors there have done no harm. */
void client_has_written(struct connection *connection, struct view client_id, struct view topic);

/* A login or a handshake from this host:port is rejected. The user may be null. */
void client_failed_login(struct view listener, struct view address, struct view user,
                         const char *reason);

#endif
