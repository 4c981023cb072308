/* Frames become requests, a fetch session migrates with its connection, and traffic from another
 * node feeds its liveness. */
#include "broker/api/connection_handler.h"

#include <assert.h>

#include "broker/api/dispatch.h"
#include "broker/api/login.h"
#include "broker/api/records/fetch_session.h"
#include "broker/api/security/sasl_login.h"
#include "broker/peer/liveness.h"
#include "broker/peer/routes/reverse.h"
#include "broker/request/request.h"
#include "broker/request/request_order.h"
#include "broker/request/watch_set.h"
#include "protocol/api_table.h"

static void frame_received(struct connection *connection, struct block *frame, size_t length,
                           struct frame_charge charge)
{
    if (connection->has_bare_frames) {
        frame = sasl_login_wrap_token(frame, &length);
    }
    struct request *request = request_new(connection, frame, length);
    request->charge = charge;
    requests_add(connection, request);
}

static void closed(struct connection *connection)
{
    assert(connection->closed);
    if (connection->peer != NULL) {
        liveness_left(connection->shard->broker, connection->peer);
    }
    reverse_connection_closed(connection);
    requests_forget(connection);
    FEATURES_CALL(connection->shard->broker, connection_closed, connection);
    watch_set_end(connection->watches, connection->shard);
    watch_set_end(connection->share_watches, connection->shard);
    connection->watches = NULL;
    connection->share_watches = NULL;
    requests_cancel(connection);
    sasl_login_close(connection);
}

static void leaving(struct connection *connection)
{
    assert(connection->session == NULL && connection->request_count == 0);
    if (connection->session_id != FETCH_SESSION_NONE) {
        connection->session =
            fetch_session_take(connection->shard->sessions, connection->session_id);
    }
}

static void arrived(struct connection *connection)
{
    if (connection->session != NULL) {
        fetch_session_put(connection->shard->sessions, connection->session);
        connection->session = NULL;
    }
}

static bool is_routine(const struct broker *broker, int16_t api_key)
{
    const struct service *service = service_find(broker, api_key);
    return service == NULL || service->is_routine || api_is_for_peers(api_key);
}

const struct connection_handler kafka_connection_handler = {
    .frame_received = frame_received,
    .secured = login_by_certificate,
    .begin_requests = requests_begin,
    .is_routine = is_routine,
    .write_responses = requests_write_responses,
    .closed = closed,
    .leaving = leaving,
    .arrived = arrived,
    .peer_heard = liveness_heard,
    .peer_silent_ms = liveness_silent_ms,
};
