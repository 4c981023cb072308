/* The body of a request. It is parsed only for a caller who has the right that the route needs, and
 * only with memory reserved for its tree. */
#ifndef OTTLA_FEATURES_HTTP_API_BODY_H
#define OTTLA_FEATURES_HTTP_API_BODY_H

#include "features/http_api/exchange.h"

/* The right needed to have a body parsed. The broker checks the request itself later. */
enum body_right {
    BODY_NONE, /* the method takes no body */
    BODY_LOGIN,
    BODY_ALTER_CLUSTER,
    BODY_CONFIGURE_CLUSTER,
    BODY_CREATE_TOPIC,
    BODY_ALTER_TOPIC,
    BODY_CONFIGURE_TOPIC,
    BODY_READ_TOPIC,
    BODY_WRITE_TOPIC,
    BODY_DESCRIBE_GROUP,
    BODY_CONFIGURE_GROUP,
};

/* Sets exchange->body, or complains. False after a failure. `route` is for the audit log. */
MUST_USE bool api_read_body(struct exchange *exchange, enum body_right right, const char *route);

#endif
