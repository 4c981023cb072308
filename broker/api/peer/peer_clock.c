/* PeerClock: the sender's wall clock, for broker/replica/divergence/leader_clock.h, the nodes
 * that it reaches, and the state of its disks, for broker/replica/leadership/slow_disk.h. */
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
    atomic_store(&request->connection->peer->disk_latency_us, message->disk_latency_us);
    atomic_store(&request->connection->peer->is_disk_slow, message->is_disk_slow);
    request_finish_silently(request, request->home, false);
}
