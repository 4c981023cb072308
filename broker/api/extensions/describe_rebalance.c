/* DescribeRebalance: served by the group's coordinator. */
#include "broker/api/extensions/handlers.h"
#include "broker/api/groups/group_call.h"
#include "messages/extensions.h"

void describe_rebalance_handle(struct request *request)
{
    group_call(request, ((const struct describe_rebalance_request *)request->message)->group_id);
}
