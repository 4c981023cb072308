/* Heartbeats of consumer, share and streams groups. */
#include "broker/api/groups/handlers.h"
#include "broker/request/request.h"

void consumer_group_heartbeat_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void consumer_group_describe_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void share_group_heartbeat_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void share_group_describe_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void streams_group_heartbeat_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void streams_group_describe_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void describe_share_group_offsets_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void alter_share_group_offsets_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void delete_share_group_offsets_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}

void streams_group_topology_description_update_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}
