/* Authorization of a request's operations. `here` is the shard that holds the request, whose ACLs
 * apply. Everything is allowed without an authorizer, to a super user, and in a node's own
 * requests. */
#ifndef OTTLA_BROKER_REQUEST_AUTHORIZE_H
#define OTTLA_BROKER_REQUEST_AUTHORIZE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/request/request.h"
#include "broker/security/acl.h"

struct peer_forward_request;

/* For the dispatcher: sets request->sender from the connection's login. */
void request_identify(struct request *request);

/* The client that sent the request, also if another node forwarded it. It lives as long as the
 * request. For a node's own request it is ANONYMOUS, with an empty address. */
/* Null, or why no user of this node has groups. */
const char *groups_obstacle(const struct broker *broker);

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

/* request_may as an error code: KAFKA_NONE, or acl_denial_error. */
int16_t request_authorize(const struct request *request, struct shard *here,
                          enum acl_operation operation, enum acl_resource resource,
                          struct view name);

/* The same for a topic, on the request's home shard. */
int16_t request_authorize_topic(const struct request *request, enum acl_operation operation,
                                struct view name);

/* Whether the operation is allowed on at least one resource of the type. Quiet. */
bool request_may_on_any(const struct request *request, struct shard *here,
                        enum acl_operation operation, enum acl_resource resource);

/* The value of an authorized-operations field (KIP-430) for a topic, a group or the cluster, on
 * the request's home shard. That of the cluster is 0 without Describe. */
int32_t request_authorized_operations(const struct request *request, enum acl_resource resource,
                                      struct view name);

/* Puts the sender into a request for another node. Returns the version to encode it with: 0, which
 * has no sender, for a null one. */
int16_t request_sender_forward(const struct request_sender *sender,
                               struct peer_forward_request *forward);

#endif
