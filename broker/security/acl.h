/* The terms of an ACL, with the numbers that Kafka's protocol gives them. */
#ifndef OTTLA_BROKER_SECURITY_ACL_H
#define OTTLA_BROKER_SECURITY_ACL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/view.h"
#include "security/login_term.h"

enum { ACL_ANY = 1 }; /* in a filter, for each of the four enums */

enum acl_operation {
    ACL_ALL = 2,
    ACL_READ = 3,
    ACL_WRITE = 4,
    ACL_CREATE = 5,
    ACL_DELETE = 6,
    ACL_ALTER = 7,
    ACL_DESCRIBE = 8,
    ACL_CLUSTER_ACTION = 9,
    ACL_DESCRIBE_CONFIGS = 10,
    ACL_ALTER_CONFIGS = 11,
    ACL_IDEMPOTENT_WRITE = 12,
    ACL_CREATE_TOKENS = 13,
    ACL_DESCRIBE_TOKENS = 14,
    ACL_TWO_PHASE_COMMIT = 15,
    ACL_OPERATION_END
};

enum acl_resource {
    ACL_TOPIC = 2,
    ACL_GROUP = 3,
    ACL_CLUSTER = 4,
    ACL_TRANSACTIONAL_ID = 5,
    ACL_DELEGATION_TOKEN = 6, /* named by the token id */
    ACL_USER = 7,             /* named by the principal, as in "User:alice" */
    ACL_RESOURCE_END
};

enum acl_pattern { ACL_MATCH = 2, ACL_LITERAL = 3, ACL_PREFIXED = 4, ACL_PATTERN_END };

enum acl_permission { ACL_DENY = 2, ACL_ALLOW = 3, ACL_PERMISSION_END };

#define ACL_CLUSTER_NAME VIEW_LITERAL("kafka-cluster")
#define ACL_USER_PREFIX "User:"
#define ACL_GROUP_PREFIX "Group:"

/* The sender of a request. The views are borrowed. */
struct principal {
    struct view user;    /* without "User:"; ANONYMOUS if the connection has no login */
    struct view address; /* of the client: "IPv4:port" or "[IPv6]:port" */
    bool is_delegated;   /* logged in with a delegation token */
    struct view groups;  /* of the user's token: sorted names, each followed by a newline */
    uint64_t groups_id;  /* stands for those in this process, for caches; 0: none was assigned */
    struct login_term term;
};

/* A copy whose views are in the arena. */
struct principal principal_copy(struct arena *arena, const struct principal *principal);

/* The names that Kafka's tools use, such as "DescribeConfigs" and "TransactionalId". */
const char *acl_operation_name(enum acl_operation operation);
const char *acl_resource_name(enum acl_resource resource);

#endif
