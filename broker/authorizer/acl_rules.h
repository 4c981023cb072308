/* The decisions of Kafka's StandardAuthorizer on a table of ACLs (security_image.acls), for a
 * principal that is no super user. */
#ifndef OTTLA_BROKER_AUTHORIZER_ACL_RULES_H
#define OTTLA_BROKER_AUTHORIZER_ACL_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/metadata/record_table.h"
#include "broker/security/acl.h"
#include "messages/errors.h"

/* The decision for a resource that no ACL applies to, or for all resources. The numbers are part of
 * PeerForward. */
enum acl_policy {
    ACL_POLICY_DENY = 0,
    ACL_POLICY_ALLOW = 1,       /* allow.everyone.if.no.acl.found */
    ACL_POLICY_UNRESTRICTED = 2 /* a super user, or no authorizer: ACLs are not consulted */
};

struct acl_question {
    struct record_table *acls; /* borrowed */
    const struct principal *principal;
    enum acl_policy policy;
    enum acl_resource resource;
};

/* Whether the name is among its groups. */
bool principal_has_group(const struct principal *principal, struct view name);

/* The operations that are allowed on the resource of that name, as bits by their numbers. */
uint32_t acl_allowed_operations(const struct acl_question *question, struct view name);

/* Whether the operation is allowed on at least one resource of the type (KIP-679). */
bool acl_allows_any(const struct acl_question *question, enum acl_operation operation);

/* The resource whose ACLs cover a configuration resource. It replaces the name for the cluster. */
enum acl_resource acl_resource_of_config(int8_t config_resource_type, struct view *name);

/* The error that reports a denial on a resource of the type. */
enum kafka_error acl_denial_error(enum acl_resource resource);

#endif
