/* A broker without the request closes the connection, as one that crashes does. Only the first
 * accepts new connections and does it again. */
#include "client/admin/steering/forced_seek.h"

#include "messages/steering.h"

enum { MAX_CLOSED_CONNECTIONS = 3 };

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
    struct retry retry = client_retry_start(client);
    int closed = 0;
    do {
        if (client_connect(client, call.target, 0, retry.deadline) == NULL) {
            continue;
        }
        if (client_call_once(client, &call, retry.deadline)) {
            return client_check(client, response.error_code, response.error_message);
        }
        int code = client_failure(client).code;
        if (code == KAFKA_UNSUPPORTED_VERSION ||
            (code == KAFKA_NETWORK_EXCEPTION && ++closed == MAX_CLOSED_CONNECTIONS)) {
            return failure_set(client_last_failure(client), KAFKA_UNSUPPORTED_VERSION,
                               "Its coordinator cannot move a running group: it is Apache Kafka or "
                               "an older Ottla.");
        }
    } while (client_backoff(client, &retry));
    return false;
}
