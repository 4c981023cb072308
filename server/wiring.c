/* Connects the layers: points the node at the parts that the server owns, and gives each layer the
 * callbacks through which it reaches those above it. */
#include <assert.h>

#include "broker/api/connection_handler.h"
#include "broker/api/dispatch.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/replica/machine.h"
#include "broker/replica/peer_service.h"
#include "broker/share_state/state_host.h"
#include "broker/api/transactions/host.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/metadata_log.h"
#include "broker/rewind/rewinds.h"
#include "server/broker.h"

/* Before its replicas are open and after they are closed, a shard has none to notify. */
static void node_lost(struct shard *shard, int32_t node)
{
    if (shard->replicas != NULL) {
        replicas_peer_lost(shard->replicas, node);
    }
}

static void node_back(struct shard *shard, int32_t node)
{
    if (shard->replicas != NULL) {
        replicas_peer_back(shard->replicas, node);
    }
}

static void shard_lost(struct shard *shard, const struct silent_shard *lost)
{
    if (shard->replicas != NULL) {
        replicas_shard_lost(shard->replicas, lost);
    }
}

static void group_ready(struct shard *shard, uint64_t group, int32_t node)
{
    if (shard->replicas != NULL) {
        replicas_peer_ready(shard->replicas, group, node);
    }
}

static const struct peer_listener replica_listener = {node_lost, node_back, shard_lost,
                                                      group_ready};

/* The coordinators of the internal topics. */
static const struct coordinator_type *const coordinator_types[] = {
    &group_coordinator_type, &transaction_coordinator_type, &share_coordinator_type};

static void prepare_group(struct shard *shard, struct group_start *start)
{
    for (size_t i = 0; i < sizeof coordinator_types / sizeof(void *); i++) {
        if (view_is(start->topic->name, coordinator_types[i]->topic)) {
            coordinators_prepare(shard, start, coordinator_types[i]);
        }
    }
    EACH_FEATURE(feature, shard->broker, coordinator) {
        if (view_is(start->topic->name, feature->coordinator->topic)) {
            coordinators_prepare(shard, start, feature->coordinator);
        }
    }
}

static void topic_deleted(struct shard *shard, const struct topic_image *topic)
{
    coordinators_topic_deleted(shard, topic);
    topic_traffic_drop(shard, topic->id);
}

const struct replicas_listener server_replicas_listener = {
    .open = coordinators_open,
    .close = coordinators_close,
    .prepare = prepare_group,
    .topic_deleted = topic_deleted,
    .topic_grown = coordinators_topic_grown,
    .tail_lost = rewinds_add,
    .groups_started = metadata_log_groups_started,
};

bool server_drain_features(struct shard *shard)
{
    bool is_drained = true;
    EACH_FEATURE(feature, shard->broker, drain) {
        is_drained &= feature->drain(shard);
    }
    return is_drained;
}

void server_wire(struct server *server)
{
    struct broker *node = &server->node;
    assert(node->liveness == NULL);
    node->connection_limits = &server->connection_limits;
    node->connection_register = &server->connection_register;
    node->connection_quota = &server->connection_quota;
    node->connection_handler = &kafka_connection_handler;
    node->liveness = &server->liveness;
    node->own_place = &server->own_place;
    node->meeting_places = &server->meeting_places;
    node->only_voter = &server->only_voter;
    node->node_level = &server->node_level;
    node_level_init(node->node_level);
    node->directory = &server->directory;
    node->peer_listener = &replica_listener;
    node->dispatcher = &api_dispatcher;
}
