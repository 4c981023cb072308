/* The request of a forced seek. */
#include "client/admin/steering/forced_seek.h"

#include "client/admin/extensions.h"
#include "messages/steering.h"

bool admin_force_reset(struct client *client, struct arena *arena, const char *group,
                       struct reset_plan plan)
{
    struct seek_group_request request = {view_text(group)};
    struct seek_group_response response;
    EACH(step, plan) {
        struct seek_group_request_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, step->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct seek_group_request_partition){step->key.partition, step->offset};
    }
    const struct call call = {TO_COORDINATOR(group), {API_SEEK_GROUP, &request}, &response, arena};
    return admin_call_extension(client, &call, "Its coordinator cannot move a running group") &&
           client_check(client, response.error_code, response.error_message);
}
