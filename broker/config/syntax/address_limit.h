/* The entries of max.connections.per.ip.overrides: "host:count", separated by commas. The host is
 * a name, an IPv4 address, or an IPv6 address with or without brackets. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_ADDRESS_LIMIT_H
#define OTTLA_BROKER_CONFIG_SYNTAX_ADDRESS_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/view.h"

enum { ADDRESS_LIMIT_HOST_BYTES = 256 };

struct address_limit {
    char host[ADDRESS_LIMIT_HOST_BYTES]; /* without brackets */
    uint32_t count;
};

/* Takes the next entry off *rest. STATUS_NOT_FOUND at the end, STATUS_INVALID for a malformed
 * entry, which is consumed. */
MUST_USE enum status address_limit_next(struct view *rest, struct address_limit *limit);

/* Whether the host is "localhost" or an IP address, and so needs no DNS lookup. */
bool address_limit_is_literal(const struct address_limit *limit);

#endif
