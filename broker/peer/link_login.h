/* The SASL login of a link, with its slow steps on a worker thread. */
#ifndef OTTLA_BROKER_PEER_LINK_LOGIN_H
#define OTTLA_BROKER_PEER_LINK_LOGIN_H

#include "broker/peer/node_login.h"

struct link_login;
struct shard;

/* Runs on the shard after each step. It may free the login. */
typedef void link_login_callback(void *owner, enum sasl_outcome outcome,
                                 const struct node_login *login);

/* A login whose first request is ready. */
struct link_login *link_login_new(struct shard *shard, const struct dial_security *dial,
                                  const char *host, link_login_callback *stepped, void *owner);

/* Its next request. */
const struct node_login *link_login_state(const struct link_login *login);

/* Takes the body of a response. False if none was expected. */
MUST_USE bool link_login_take(struct link_login *login, struct view response);

/* The callback does not run afterwards. Null is allowed. */
void link_login_free(struct link_login *login);

#endif
