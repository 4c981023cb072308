/* Local sockets: a thread of the broker reaches its node through a socket pair, whose other end is
 * a client connection on a shard. */
#ifndef OTTLA_BROKER_NET_LOCAL_SOCKET_H
#define OTTLA_BROKER_NET_LOCAL_SOCKET_H

#include "broker/net/shard.h"
#include "broker/security/acl.h"

/* Copies the inter-broker listener, or else another advertised one, without its security. False if
 * the node advertises none. Its port is known once the node serves. */
bool local_socket_listener(const struct broker *broker, struct listener *listener);

/* A non-blocking socket, or -1. Its requests run as the principal, or for null with the node's own
 * rights. The listener must outlive the connection. Any thread may call it. */
int local_socket_open(struct shard *shard, const struct listener *listener,
                      const struct principal *principal);

#endif
