/* Each shard keeps its connections that are over a limit in a list, oldest first. Closing the
 * oldest keeps a crowd of silent clients from locking out a node, which speaks at once. */
#include "broker/net/probation.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/node.h"

enum { PLAINTEXT_DEADLINE_MS = 2000, MIN_PER_SHARD = 8 };

static void expire(struct shard_timer *timer)
{
    struct probation *probation = container_of(timer, struct probation, timer);
    if (probation->is_over_limit) {
        connection_close(probation->connection, NULL);
    } else {
        probation_end(probation->connection);
    }
}

static struct probation *attach(struct connection *connection, uint64_t duration_ms)
{
    assert(connection->probation == NULL && !connection->closed);
    struct probation *probation = memory_new_zero(1, sizeof *probation);
    probation->connection = connection;
    probation->timer.run = expire;
    list_init(&probation->held);
    connection->probation = probation;
    shard_timer_set(connection->shard, &probation->timer, duration_ms);
    return probation;
}

void probation_begin(struct connection *connection)
{
    const struct broker *broker = connection->shard->broker;
    struct list *all = &connection->shard->connections->over_limit;
    struct probation *probation =
        attach(connection, connection->listener->security != NULL
                               ? broker->connection_limits->authentication_ms
                               : PLAINTEXT_DEADLINE_MS);
    probation->is_over_limit = true;
    list_push_back(all, &probation->link);
    int count = (int)list_length(all);
    if (count > MIN_PER_SHARD && count > PROBATION_MAX_CONNECTIONS / broker->shard_count) {
        connection_close(container_of(list_first(all), struct probation, link)->connection, NULL);
    }
}

void probation_delay(struct connection *connection, uint32_t delay_ms)
{
    assert(delay_ms > 0);
    attach(connection, delay_ms);
}

void probation_end(struct connection *connection)
{
    struct probation *probation = connection->probation;
    if (probation == NULL) {
        return;
    }
    connection->probation = NULL;
    shard_timer_stop(&probation->timer);
    if (probation->is_over_limit) {
        list_remove(&probation->link);
    }
    if (!list_is_empty(&probation->held)) {
        probation->start_held(&probation->held);
    }
    free(probation);
}
