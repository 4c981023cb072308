/* PeerClock: the sender's wall clock, for broker/replica/divergence/leader_clock.h, and the nodes
 * that it reaches. */
#include "broker/api/handlers.h"
#include "broker/peer/liveness.h"
#include "broker/peer/routes/reach.h"
#include "broker/request/request.h"
#include "messages/peer.h"

void peer_clock_handle(struct request *request)
{
    const struct peer_clock_request *message = request->message;
    atomic_store(&request->connection->peer->wall_ms, message->time_ms > 0 ? message->time_ms : 0);
    reach_note(request->home->broker, request->connection->peer, message->reached,
               message->reached_count);
    request_finish_silently(request, request->home, false);
}
