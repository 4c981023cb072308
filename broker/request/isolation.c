/* Kafka names the last leaders that it knows instead. That strands the clients of the partitions
 * that the broker has led itself, and hides offline partitions from an operator. */
#include "broker/request/isolation.h"

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/cluster_image.h"
#include "broker/net/connection.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/request/request.h"
#include "io/clock.h"
#include "messages/api_keys.h"

enum {
    PATIENCE_MS = 2000, /* longer than an election of the active controller */
    /* librdkafka connects to the same broker again if that closes within 1 s of a request. */
    HOLD_MS = 1500,
};

struct held_request {
    struct shard_timer timer;
    struct request *request;
};

/* A broker that has timed out may be running. One that has closed its connections is not, so the
 * last survivor of stops and crashes keeps its clients. */
static bool is_isolated(const struct shard *shard)
{
    const struct cluster_image *cluster = shard->metadata->cluster;
    if (peers_has_controller(shard->broker)) {
        return false;
    }
    for (int32_t i = 0; i < cluster->broker_count; i++) {
        const struct liveness_node *node =
            liveness_find(shard->broker->liveness, cluster->brokers[i].id);
        if (node != NULL && node->timed_out_ms != 0) {
            return true;
        }
    }
    return false;
}

/* An isolated broker still serves the partitions that need no other node. */
static bool carries_records(const struct client_activity *activity)
{
    int64_t since_ms = clock_wall_ms() - PATIENCE_MS;
    for (int i = 0; i < activity->topic_count; i++) {
        if (activity->topics[i].written_ms > since_ms || activity->topics[i].read_ms > since_ms) {
            return true;
        }
    }
    return false;
}

static bool is_stranded(const struct request *request)
{
    struct connection *connection = request->connection;
    if (request->api_key != API_METADATA && request->api_key != API_FIND_COORDINATOR) {
        return false;
    }
    if (connection_is_internal(connection) || !is_isolated(request->home)) {
        connection->stranded_ms = 0;
        return false;
    }
    if (request->error_codes.length == 0) {
        return false;
    }
    uint64_t now_ms = clock_monotonic_ms();
    if (connection->stranded_ms == 0) {
        connection->stranded_ms = now_ms;
    }
    return now_ms >= connection->stranded_ms + PATIENCE_MS &&
           !carries_records(&connection->activity);
}

static void end_hold(struct shard_timer *timer)
{
    struct request *request = container_of(timer, struct held_request, timer)->request;
    request->cancel = NULL;
    if (is_stranded(request)) {
        request_refuse(request, "this broker is cut off from the cluster, so the client should ask "
                                "another one");
    } else {
        request_go_home(request, request->home);
    }
}

static void client_gone(struct request *request)
{
    struct held_request *held = request->state;
    shard_timer_stop(&held->timer);
    request_finish_silently(request, request->home, false);
}

bool isolation_takes(struct request *request)
{
    if (request->silent || request->connection->closed || !is_stranded(request)) {
        return false;
    }
    struct held_request *held = request_take(request, 1, sizeof *held);
    *held = (struct held_request){.timer.run = end_hold, .request = request};
    request->state = held; /* the handler is done with its own */
    request->cancel = client_gone;
    shard_timer_set(request->home, &held->timer, HOLD_MS);
    return true;
}
