/* Gets a link its socket: chooses the place and the route, resolves the host name, and tries its
 * addresses. An attempt ends in link_connected or link_break. */
#ifndef OTTLA_BROKER_PEER_LINK_DIAL_H
#define OTTLA_BROKER_PEER_LINK_DIAL_H

struct peer_link;

/* Starts an attempt of a waiting link, or sets its timer if there is nothing to dial yet. */
void link_dial(struct peer_link *link);

/* Waits until the link's detached transport has connected, with TLS if its place has that. */
void link_dial_await(struct peer_link *link);

/* The transport of a connecting link has become writable. */
void link_dial_ended(struct peer_link *link);

/* The current address has failed with this errno value: closes the socket, and tries the next. */
void link_dial_next(struct peer_link *link, int error);

#endif
