/* The header of HAProxy's PROXY protocol, versions 1 and 2. Pure. */
#ifndef OTTLA_BROKER_NET_PROXY_HEADER_H
#define OTTLA_BROKER_NET_PROXY_HEADER_H

#include <sys/socket.h>

#include "base/view.h"

enum { PROXY_HEADER_MAX_BYTES = 4096 };

/* Returns the length of the header at the start of `bytes`, 0 if they are only its beginning, or -1
 * if they are invalid. A whole header sets `source`, unless it names no client, as in the proxy's
 * own health checks. */
int proxy_header_parse(struct view bytes, struct sockaddr_storage *source);

#endif
