/* The names of ACL operations and resource types, and copies of principals. */
#include "broker/security/acl.h"

#include <assert.h>

const char *acl_operation_name(enum acl_operation operation)
{
    static const char *const names[ACL_OPERATION_END] = {
        [ACL_ALL] = "All",
        [ACL_READ] = "Read",
        [ACL_WRITE] = "Write",
        [ACL_CREATE] = "Create",
        [ACL_DELETE] = "Delete",
        [ACL_ALTER] = "Alter",
        [ACL_DESCRIBE] = "Describe",
        [ACL_CLUSTER_ACTION] = "ClusterAction",
        [ACL_DESCRIBE_CONFIGS] = "DescribeConfigs",
        [ACL_ALTER_CONFIGS] = "AlterConfigs",
        [ACL_IDEMPOTENT_WRITE] = "IdempotentWrite",
        [ACL_CREATE_TOKENS] = "CreateTokens",
        [ACL_DESCRIBE_TOKENS] = "DescribeTokens",
        [ACL_TWO_PHASE_COMMIT] = "TwoPhaseCommit",
    };
    assert(operation >= ACL_ALL && operation < ACL_OPERATION_END);
    return names[operation];
}

const char *acl_resource_name(enum acl_resource resource)
{
    static const char *const names[ACL_RESOURCE_END] = {
        [ACL_TOPIC] = "Topic",
        [ACL_GROUP] = "Group",
        [ACL_CLUSTER] = "Cluster",
        [ACL_TRANSACTIONAL_ID] = "TransactionalId",
        [ACL_DELEGATION_TOKEN] = "DelegationToken",
        [ACL_USER] = "User",
    };
    assert(resource >= ACL_TOPIC && resource < ACL_RESOURCE_END);
    return names[resource];
}

struct principal principal_copy(struct arena *arena, const struct principal *principal)
{
    struct principal copy = *principal;
    copy.user = arena_copy(arena, principal->user);
    copy.address = arena_copy(arena, principal->address);
    copy.groups = principal->groups.length > 0 ? arena_copy(arena, principal->groups) : VIEW_NULL;
    assert(copy.user.data != NULL && copy.address.data != NULL &&
           copy.groups.length == principal->groups.length);
    return copy;
}
