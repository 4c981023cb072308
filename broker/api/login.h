/* Establishes who is at the other end of a connection to a secured listener. */
#ifndef OTTLA_BROKER_API_LOGIN_H
#define OTTLA_BROKER_API_LOGIN_H

#include "broker/net/connection.h"

/* The TLS handshake is complete: the user is that of the client's certificate, or ANONYMOUS without
 * one. The connection is closed if no mapping rule applies. */
void login_by_certificate(struct connection *connection);

#endif
