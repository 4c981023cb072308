/* Authorization of a request's operations. `here` is the shard that holds the request, whose ACLs
 * apply. Everything is allowed without an authorizer, to a super user, and in a node's own
 * requests. */
#ifndef OTTLA_BROKER_REQUEST_AUTHORIZE_H
#define OTTLA_BROKER_REQUEST_AUTHORIZE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/request/request.h"
#include "broker/security/acl.h"

/* For the dispatcher: sets request->sender from the connection's login. */
void request_identify(struct request *request);

/* The client that sent the request, also if another node forwarded it. It lives as long as the
 * request. For a node's own request it is ANONYMOUS, with an empty address. */
static inline const struct principal *request_principal(const struct request *request)
{
    return &request->sender.principal;
}

/* Whether any operation could be denied; if not, a handler can skip its checks. */
static inline bool request_is_restricted(const struct request *request)
{
    return request->sender.policy != ACL_POLICY_UNRESTRICTED;
}

/* Whether the operation on the resource is allowed. A denial is audited and counted. */
bool request_may(const struct request *request, struct shard *here, enum acl_operation operation,
                 enum acl_resource resource, struct view name);

/* The same without a trace of a denial: for filtering, and for the first of two alternatives. */
bool request_may_quietly(const struct request *request, struct shard *here,
                         enum acl_operation operation, enum acl_resource resource,
                         struct view name);

/* request_may for the cluster resource. */
bool request_may_on_cluster(const struct request *request, struct shard *here,
                            enum acl_operation operation);

/* Whether the operation is allowed on at least one resource of the type. Quiet. */
bool request_may_on_any(const struct request *request, struct shard *here,
                        enum acl_operation operation, enum acl_resource resource);

/* The value of an authorized-operations field (KIP-430) for a topic, a group or the cluster. */
int32_t request_authorized_operations(const struct request *request, struct shard *here,
                                      enum acl_resource resource, struct view name);

#endif
