/* A request counts with its frame and its arena, as of its arrival or its admission. */
#include "broker/request/waiting.h"

#include "broker/request/request.h"
#include "messages/api_keys.h"

enum { OVERHEAD_BYTES = sizeof(struct request) + 2048 }; /* with the first chunk of its arena */

static size_t bytes_of(const struct request *request)
{
    return OVERHEAD_BYTES + request->frame->capacity + request->arena.used_bytes;
}

static void count(struct request *request, size_t bytes)
{
    client_memory_add(request->home, CLIENT_WAITING,
                      (int64_t)bytes - (int64_t)request->waiting_bytes);
    request->waiting_bytes = bytes;
}

static void move(struct request *request)
{
    count(request, bytes_of(request));
    connection_release_frame(request->connection, &request->charge);
}

void waiting_begin(struct request *request)
{
    struct connection *connection = request->connection;
    bool is_queued = connection->waiter_count > 0;
    request->is_waiter = request->api_key != API_PRODUCE;
    connection->waiter_count += request->is_waiter ? 1 : 0;
    if (is_queued || (request->is_waiter &&
                      client_memory_used(request->home, CLIENT_WAITING) + bytes_of(request) <=
                          client_memory_limit(request->home, CLIENT_WAITING) / 2)) {
        move(request);
    }
}

void waiting_end(struct request *request)
{
    request->connection->waiter_count -= request->is_waiter ? 1 : 0;
    if (request->waiting_bytes > 0) {
        count(request, 0);
        client_memory_unclaim(request->home, CLIENT_WAITING, &request->waiting_claim);
    }
}

bool waiting_admits(struct request *request)
{
    if (!request->is_waiter) {
        return true; /* from a node */
    }
    struct client_origin origin;
    const struct client_demand demand = {CLIENT_WAITING, bytes_of(request) - request->waiting_bytes,
                                         request_origin(request, &origin), &request->waiting_claim};
    if (demand.origin != NULL && !client_memory_admit(request->home, &demand)) {
        connection_mute(request->connection, CLIENT_PAUSE_MS);
        return false;
    }
    move(request);
    return true;
}
