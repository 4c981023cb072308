/* PeerActAs: another node serves an HTTP request on this connection. From now on, the connection
 * has the rights, the quotas and the address of that request's client. Without an address it
 * belongs to that node's own service, such as a mirror. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/api/peer/peer_access.h"
#include "broker/node.h"
#include "broker/request/authorize.h"
#include "messages/errors.h"
#include "messages/peer_controller.h"
#include "security/sasl.h"

/* "IPv4:port" or "[IPv6]:port", as far as its characters go. */
static bool is_address(struct view text)
{
    bool is_valid = text.length > 0 && text.length < CONNECTION_ADDRESS_BYTES &&
                    memchr(text.data, ':', text.length) != NULL;
    for (size_t i = 0; i < text.length && is_valid; i++) {
        is_valid = text.data[i] != 0 && strchr("0123456789abcdef.:[]", text.data[i]) != NULL;
    }
    return is_valid;
}

/* The header says version 0, also if the body has the groups of version 1. */
static struct peer_act_as_request read_whole(struct request *request)
{
    struct peer_act_as_request longer;
    struct view body = request->body;
    enum status status =
        message_decode(&peer_act_as_request_type, 1, &body, &request->arena, &longer);
    return status == STATUS_OK ? longer : *(const struct peer_act_as_request *)request->message;
}

void peer_act_as_handle(struct request *request)
{
    const struct peer_act_as_request whole = read_whole(request);
    const struct peer_act_as_request *message = &whole;
    struct connection *connection = request->connection;
    assert(connection != NULL);
    bool is_service = message->address.length == 0 && message->user.length == 0;
    if (!request->home->broker->in_cluster || !connection->listener->is_inter_broker ||
        connection->peer != NULL || connection->is_acting || connection->request_count != 1 ||
        request->api_version != 0 || !(is_service || is_address(message->address)) ||
        !peer_access_allows_acting(request->home, message->incarnation) ||
        message->groups.length > SASL_GROUPS_MAX_BYTES ||
        memchr(message->user.data, 0, message->user.length) != NULL) {
        request_refuse(request,
                       "PeerActAs is for a node's own connection to the inter-broker listener");
        return;
    }
    /* The audit log names the sender. */
    request->sender.principal.address = arena_copy(&request->arena, view_text(connection->address));
    connection_uncount(connection);
    connection->is_acting = true;
    connection->is_service = is_service;
    connection_set_groups(connection, message->groups);
    if (is_service) {
        request_answer(request, request->home, &peer_act_as_response_default);
        return;
    }
    free(connection->principal);
    connection->principal =
        view_is(message->user, "ANONYMOUS") ? NULL : view_copy_text(message->user);
    snprintf(connection->address, sizeof connection->address, "%.*s", VIEW_PRINT(message->address));
    request_answer(request, request->home, &peer_act_as_response_default);
}
