/* PeerReverse and PeerRelay: each passes its connection's socket to broker/peer/routes/. */
#include "base/log.h"
#include "broker/request/authorize.h"
#include "broker/api/handlers.h"
#include "broker/api/peer/peer_access.h"
#include "broker/peer/routes/relay.h"
#include "broker/peer/routes/reverse.h"
#include "broker/request/request.h"
#include "messages/errors.h"
#include "messages/peer.h"

/* Ends the request and its connection. */
static struct transport *take_socket(struct request *request)
{
    struct transport *transport = connection_take_transport(request->connection);
    request_finish_silently(request, request->home, false);
    return transport;
}

void peer_reverse_handle(struct request *request)
{
    const struct peer_reverse_request offer = *(struct peer_reverse_request *)request->message;
    struct broker *broker = request->home->broker;
    if (!config_is_controller_only(broker->config) || offer.wanted_id != broker->node_id ||
        offer.shard < 0 || offer.shard >= broker->shard_count ||
        !peer_access_allows_route(request->connection, offer.node_id, offer.incarnation)) {
        request_refuse(request, "this node takes no reverse link from that process");
        return;
    }
    reverse_accept(&broker->shards[offer.shard], offer.node_id, take_socket(request));
}

void peer_relay_handle(struct request *request)
{
    const struct peer_relay_request wanted = *(struct peer_relay_request *)request->message;
    const struct connection *connection = request->connection;
    struct shard *home = request->home;
    if (!peer_access_allows_route(connection, wanted.node_id, wanted.incarnation) ||
        !peer_access_allows_relay(connection, wanted.node_id, wanted.to_broker)) {
        request_refuse(request, "this node does not relay for that process on this listener");
        return;
    }
    const struct peer_link *target = relay_find_target(home, wanted.target_id, wanted.to_broker);
    if (target == NULL) {
        request->close_after = true;
        request_answer(request, home,
                       &(struct peer_relay_response){.error_code = KAFKA_BROKER_NOT_AVAILABLE});
        return;
    }
    log_event(LOG_EVENT_LOGIN, "peer",
              "Relaying node %d (User:%.*s from %s) to the %s listener of node %d.", wanted.node_id,
              VIEW_PRINT(request_principal(request)->user), connection->address,
              wanted.to_broker ? "inter-broker" : "controller", wanted.target_id);
    int32_t correlation_id = request->correlation_id;
    relay_open(home, take_socket(request), correlation_id, target, wanted.to_broker);
}
