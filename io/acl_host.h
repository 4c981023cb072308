/* The host of an ACL: "*", an IP address, or a CIDR range (KIP-1276). */
#ifndef OTTLA_IO_ACL_HOST_H
#define OTTLA_IO_ACL_HOST_H

#include <stdbool.h>

#include "base/view.h"

/* Whether it covers the client at `address`, which has a port. A host name covers no client. */
bool acl_host_matches(struct view host, struct view address);

/* False for a host with a slash that is no CIDR range. Like Kafka, it accepts any other text. */
bool acl_host_is_valid(struct view host);

/* Whether it is an IP address or a CIDR range. */
bool acl_host_is_range(struct view host);

#endif
