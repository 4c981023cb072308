/* The short names in the rows of the API table, for dispatch.c and the features that serve APIs. */
#ifndef OTTLA_BROKER_API_COLUMNS_H
#define OTTLA_BROKER_API_COLUMNS_H

#include "broker/api/dispatch.h"
#include "messages/api_keys.h"

enum {
    ON_BROKER = 1,     /* served on broker listeners */
    ON_CONTROLLER = 2, /* served on controller listeners */
    ON_BOTH = ON_BROKER | ON_CONTROLLER,
    INSIDE = 4, /* served without a connection: forwarded by a node, or made by this one */
};

/* The authorization column (access.h). */
#define OPEN {.kind = ACCESS_OPEN}
#define LOGIN {.kind = ACCESS_LOGIN}
#define CLUSTER(operation) {ACCESS_WHOLE, ACL_##operation, ACL_CLUSTER}
#define NAMED(operation, resource) {ACCESS_WHOLE, ACL_##operation, ACL_##resource}
#define EACH(operation, resource) {ACCESS_EACH, ACL_##operation, ACL_##resource}

#endif
