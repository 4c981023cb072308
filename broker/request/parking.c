/* One list for each shard. A request leaves it when the broker serves, or when its client goes. */
#include "broker/request/parking.h"

#include <assert.h>
#include <stdatomic.h>

#include "base/list_each.h"
#include "broker/net/connection.h"
#include "broker/net/probation.h"
#include "broker/node.h"
#include "broker/request/request_order.h"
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
                         connection->listener != NULL &&
                         (connection->listener->is_controller ||
                          (connection->listener->hosts_quorum && request->client_id.data == NULL));
    /* Nodes log in before they have the metadata log; they send no client id. */
    bool is_login = request->api_key == API_SASL_AUTHENTICATE ||
                    (request->api_key == API_SASL_HANDSHAKE && connection != NULL &&
                     (request->client_id.data == NULL || connection->listener->is_controller));
    return is_for_voters || is_login || api_is_for_peers(request->api_key) ||
           request->api_key == API_API_VERSIONS;
}

/* They begin again like new requests, so that many of them do not take one turn. */
static void start_all(struct list *parked)
{
    LIST_DRAIN(struct request, request, parked, parked) {
        request->cancel = NULL;
        request->begun = false;
        request->connection->waiting_count++;
        requests_begin(request->connection);
    }
}

/* The requests with which a node proves itself. Only its HTTP API sends ApiVersions, to log in. */
static bool may_be_from_node(const struct request *request, const struct probation *probation)
{
    bool is_logging_in = unauthenticated_is_pending(&request->connection->unauthenticated);
    if (request->api_key == API_API_VERSIONS) {
        return is_logging_in && probation->is_over_limit;
    }
    return is_logging_in || api_is_for_peers(request->api_key);
}

static bool probation_takes(struct request *request)
{
    struct probation *probation = request->connection->probation;
    if (probation == NULL || may_be_from_node(request, probation)) {
        return false;
    }
    if (probation->is_over_limit) {
        struct connection *connection = request->connection;
        request->silent = true;
        request->answered = true;
        connection_close(connection, NULL); /* frees the request; the acceptor has logged why */
        connection_answered(connection);
        return true;
    }
    request->cancel = client_gone;
    probation->start_held = start_all;
    list_push_back(&probation->held, &request->parked);
    return true;
}

bool parking_takes(struct request *request)
{
    struct shard *shard = request->home;
    if (probation_takes(request)) {
        return true;
    }
    if (is_early(request) || atomic_load_explicit(&shard->broker->serving, memory_order_relaxed)) {
        return false;
    }
    request->cancel = client_gone;
    list_push_back(&shard->connections->parked, &request->parked);
    return true;
}

void parking_end(struct shard *shard)
{
    assert(atomic_load(&shard->broker->serving));
    start_all(&shard->connections->parked);
}
