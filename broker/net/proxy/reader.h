/* Reads the PROXY protocol header of an accepted socket, and no byte more, so that TLS or any other
 * protocol can follow. */
#ifndef OTTLA_BROKER_NET_PROXY_READER_H
#define OTTLA_BROKER_NET_PROXY_READER_H

#include <sys/socket.h>

#include "broker/config/config.h"

struct event_base;
struct proxy_reader;

/* `client` is null if the socket is to be closed; the log has the reason. */
typedef void proxy_reader_done(void *context, const struct sockaddr_storage *client);

/* Whether ottla.proxy.protocol.listeners has this name. */
bool proxy_is_expected(const struct config *config, struct view listener);

/* Null, with a log line, if the peer is not trusted. Otherwise `done` runs once from the event
 * loop, and must free the reader. The socket stays the caller's. */
struct proxy_reader *proxy_reader_start(struct event_base *base, const struct config *config,
                                        int fd, proxy_reader_done *done, void *context);

/* Also cancels it. Null is allowed. */
void proxy_reader_free(struct proxy_reader *reader);

/* Writes "IPv4:port" or "[IPv6]:port", in up to CONNECTION_ADDRESS_BYTES. */
void peer_address_print(const struct sockaddr_storage *peer, char *text);

#endif
