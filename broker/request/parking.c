/* One list for each shard. A request leaves it when the broker serves, or when its client goes. */
#include "broker/request/parking.h"

#include <assert.h>
#include <stdatomic.h>

#include "broker/net/connection.h"
#include "broker/node.h"
#include "messages/api_keys.h"
#include "protocol/api_table.h"

static void client_gone(struct request *request)
{
    assert(list_contains(&request->parked));
    list_remove(&request->parked);
    request_finish_silently(request, request->home, false);
}

/* Who votes is asked when there is no leader yet, and by those whom that one needs. */
static bool is_early(const struct request *request)
{
    const struct connection *connection = request->connection;
    bool is_for_voters = request->api_key == API_DESCRIBE_CLUSTER && connection != NULL &&
                         connection->listener != NULL && connection->listener->is_controller;
    /* Nodes log in before they have the metadata log; they send no client id. */
    bool is_login = request->api_key == API_SASL_AUTHENTICATE ||
                    (request->api_key == API_SASL_HANDSHAKE && connection != NULL &&
                     (request->client_id.data == NULL || connection->listener->is_controller));
    return is_for_voters || is_login || api_is_for_peers(request->api_key) ||
           request->api_key == API_API_VERSIONS;
}

bool parking_takes(struct request *request)
{
    struct shard *shard = request->home;
    if (is_early(request) || atomic_load_explicit(&shard->broker->serving, memory_order_relaxed)) {
        return false;
    }
    request->cancel = client_gone;
    list_push_back(&shard->connections->parked, &request->parked);
    return true;
}

void parking_end(struct shard *shard)
{
    struct list_link *link;
    assert(atomic_load(&shard->broker->serving));
    while ((link = list_pop_front(&shard->connections->parked)) != NULL) {
        struct request *request = container_of(link, struct request, parked);
        request->cancel = NULL;
        request_start(request);
    }
}
