/* Fields are found by name in the message descriptors, so that one check serves all APIs. */
#include "broker/api/access.h"

#include <assert.h>
#include <string.h>

#include "broker/api/dispatch.h"
#include "broker/api/security/message_walk.h"
#include "broker/request/authorize.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

void *access_error_response(struct request *request, int16_t error)
{
    const struct message_type *type = request->api->response;
    void *response = request_take(request, 1, type->body->size_bytes);
    message_init(type, response);
    const char *field = walk_find((struct walked){type->body, response}, "errorCode", FIELD_INT16);
    assert(field != NULL && error != KAFKA_NONE);
    memcpy((char *)response + (field - (char *)response), &error, sizeof error);
    return response;
}

void access_respond_with_error(struct request *request, int16_t error)
{
    request_answer(request, request->home, access_error_response(request, error));
}

void access_respond_without_message(struct request *request, int16_t error)
{
    char *response = access_error_response(request, error);
    const char *field = walk_find((struct walked){request->api->response->body, response},
                                  "errorMessage", FIELD_STRING);
    assert(field != NULL);
    memcpy(response + (field - response), &VIEW_NULL, sizeof(struct view));
    request_answer(request, request->home, response);
}

static struct view resource_name(const struct request *request, enum acl_resource resource)
{
    if (resource == ACL_CLUSTER) {
        return ACL_CLUSTER_NAME;
    }
    assert(resource == ACL_GROUP || resource == ACL_TRANSACTIONAL_ID);
    const struct view *name =
        walk_find((struct walked){request->api->request->body, request->message},
                  resource == ACL_GROUP ? "groupId" : "transactionalId", FIELD_STRING);
    assert(name != NULL);
    return *name;
}

bool access_check(const struct service *service, struct request *request)
{
    const struct access *access = &service->access;
    assert(access->kind >= ACCESS_OPEN && access->kind <= ACCESS_EACH);
    if (access->kind != ACCESS_WHOLE || !request_is_restricted(request) ||
        request_may(request, request->home, access->operation, access->resource,
                    resource_name(request, access->resource))) {
        return true;
    }
    int16_t error = (int16_t)acl_denial_error(access->resource);
    if (service->deny != NULL) {
        service->deny(request, error);
    } else if (api_is_for_peers(request->api_key)) {
        request_refuse(request, "this API needs ClusterAction: add the node to super.users");
    } else if (service->refuse != NULL) {
        service->refuse(request, error);
    } else {
        access_respond_with_error(request, error);
    }
    return false;
}
