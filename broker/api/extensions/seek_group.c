/* SeekGroup goes to the group's coordinator. Dispatch has checked Delete on the group. */
#include "broker/api/access.h"
#include "broker/api/extensions/handlers.h"
#include "broker/api/groups/group_call.h"
#include "broker/request/authorize.h"
#include "messages/errors.h"
#include "messages/steering.h"

void seek_group_handle(struct request *request)
{
    struct view group = ((const struct seek_group_request *)request->message)->group_id;
    if (request_may(request, request->home, ACL_READ, ACL_GROUP, group)) {
        group_call(request, group);
    } else {
        access_respond_with_error(request, KAFKA_GROUP_AUTHORIZATION_FAILED);
    }
}
