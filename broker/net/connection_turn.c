/* Decides when a client's connection gets its shard's time (broker/net/shard.h). Other nodes never
 * wait. A client waits in two places: with `resume` for a time slice, and with `turn` behind other
 * requests that may be expensive, or for the response budget. */
#include "broker/net/connection.h"

bool connection_is_postponed(struct connection *connection)
{
    return connection->peer == NULL && shard_postpones(connection->shard, &connection->resume);
}

void connection_stop_waiting(struct connection *connection)
{
    list_unlink(&connection->resume.link);
    list_unlink(&connection->turn.link);
}

bool connection_may_begin(struct connection *connection, int16_t api_key)
{
    struct shard *shard = connection->shard;
    if (connection->peer != NULL) {
        return true;
    }
    if (list_contains(&connection->turn.link) || !response_budget_admits(connection, api_key)) {
        return false;
    }
    if (connection->has_turn) {
        connection->has_turn = false;
        return true;
    }
    if (!shard_has_waiting_work(shard) && !shard_slice_is_over(shard)) {
        return true;
    }
    if (shard->broker->connection_handler->is_routine(shard->broker, api_key)) {
        return !connection_is_postponed(connection);
    }
    list_push_back(&shard->queued, &connection->turn.link);
    return false;
}

bool connection_must_not_queue(const struct connection *connection)
{
    const struct frame_reader *frame = &connection->frame;
    return connection->waiter_count > 0 && frame->length > 0 && frame->block == NULL &&
           client_memory_is_tight(connection->shard, CLIENT_WAITING);
}
