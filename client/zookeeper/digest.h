/* The client's side of SASL DIGEST-MD5 (RFC 2831), ZooKeeper's login with a password. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_DIGEST_H
#define OTTLA_CLIENT_ZOOKEEPER_DIGEST_H

#include "client/failure.h"
#include "client/util/text.h"

/* The response to the server's challenge; null on a failure. */
const char *digest_respond(struct arena *arena, struct view challenge, const char *user,
                           const char *password, struct last_failure *failure);

#endif
