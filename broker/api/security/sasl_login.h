/* The SASL login of a connection, and its re-authentication (KIP-368). All functions run on the
 * connection's shard. */
#ifndef OTTLA_BROKER_API_SECURITY_SASL_LOGIN_H
#define OTTLA_BROKER_API_SECURITY_SASL_LOGIN_H

#include "broker/request/request.h"

/* For a request of a connection with a decoded header. False if the connection has no valid login
 * for it; the request is then ended, and so is the connection. */
bool sasl_login_admits(struct request *request);

/* After SaslHandshake version 0, a client sends its tokens without a request header. Returns the
 * SaslAuthenticate frame of such a token, and releases the token. */
struct block *sasl_login_wrap_token(struct block *token, size_t *length);

/* The connection is closed. */
void sasl_login_close(struct connection *connection);

#endif
