/* A Kafka client for a caller of the REST Proxy. In a broker it has that caller's rights. */
#ifndef OTTLA_FEATURES_REST_PROXY_SESSION_H
#define OTTLA_FEATURES_REST_PROXY_SESSION_H

#include "features/rest_proxy/exchange.h"

struct rest_session {
    struct client *client;
    struct client_proxy proxy;
    struct rest_exchange *exchange; /* null between requests */
    int (*connect_user)(struct http_gateway *gateway, const struct principal *principal);
    struct http_gateway *gateway;
    struct rest_proxy *owner;
    size_t unattended_bytes; /* its part of the owner's */
    struct buffer groups;    /* of the latest request */
    struct login_term term;  /* likewise */
    const struct broker *broker;
    bool (*holds_login)(const struct broker *broker, struct view user, struct login_term *term);
    struct arena arena;
};

/* A session that may outlive the request. It connects on first use. */
struct rest_session *rest_session_new(const struct rest_exchange *exchange);
void rest_session_free(void *session);

/* Makes it the client of the request, with that one's memory and time. */
void rest_session_attach(struct rest_session *session, struct rest_exchange *exchange);

/* Whether the login of the latest request still holds. */
bool rest_session_is_logged_in(struct rest_session *session);

/* Ends a request, or the work between two. */
void rest_session_detach(struct rest_session *session);

#endif
