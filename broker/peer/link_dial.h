/* Gets a link its socket: chooses the place and the route, resolves the host name, and tries its
 * addresses until the link's node responds. The address of the last connection comes first. */
#ifndef OTTLA_BROKER_PEER_LINK_DIAL_H
#define OTTLA_BROKER_PEER_LINK_DIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "io/resolver.h"

struct peer_hello_response;
struct peer_link;

struct link_dial {
    union ip_address first; /* is tried first, if the name still has it */
    uint64_t start_ms;      /* of this attempt */
    int error;              /* the errno value of its last address that took no connection; or 0 */
    char why[200];          /* the failure of its first address that took one; or empty */
    uint64_t wait_ms;       /* the backoff for that failure */
};

/* Starts an attempt of a waiting link, or sets its timer if there is nothing to dial yet. */
void link_dial(struct peer_link *link);

/* The timer of a resolving link is due. */
void link_dial_resolve(struct peer_link *link);

/* Waits until the link's detached transport has connected, with TLS if its place has that. */
void link_dial_await(struct peer_link *link);

/* The transport of a connecting link has become writable. */
void link_dial_ended(struct peer_link *link);

/* The current address has failed with this errno value, or is another node's (0): closes the
 * socket, and tries the next. */
void link_dial_next(struct peer_link *link, int error);

/* Whether the response is from another node of this cluster that shares the name. */
bool link_dial_is_astray(const struct peer_link *link, const struct peer_hello_response *hello);

/* A link was disconnected before it came up. True if it now tries its next address. Otherwise the
 * attempt has failed, and the reason and the backoff may be replaced by those of an earlier one. */
bool link_dial_goes_on(struct peer_link *link, const char **why, uint64_t *wait_ms);

#endif
