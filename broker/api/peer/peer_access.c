/* The checks at the start of a link. Each Raft message is checked again by its partition group
 * (replicas_knows_sender). */
#include "broker/api/peer/peer_access.h"

#include <assert.h>

#include "broker/config/listeners.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/liveness.h"
#include "broker/peer/node_level.h"
#include "broker/replica/replicas.h"
#include "broker/peer/peers.h"

/* This node's entry in controller.quorum.voters, or null. */
static const struct quorum_voter *static_voter(const struct broker *broker)
{
    for (int i = 0; i < broker->voter_count && !broker->changes_voters; i++) {
        if (broker->voters[i].node_id == broker->node_id) {
            return &broker->voters[i];
        }
    }
    return NULL;
}

static bool has_controller_listener(const struct listeners *listeners)
{
    for (int i = 0; i < listeners->count; i++) {
        if (listeners->items[i].is_controller) {
            return true;
        }
    }
    return false;
}

/* Without inter.broker.listener.name, nodes of release 0.1.0 dial the first broker listener. A
 * rolling upgrade needs their links. */
static bool is_former_default(const struct broker *broker, const struct listener *listener)
{
    const struct listener *first = broker->listeners.items;
    assert(!listener->is_controller);
    while (first->is_controller) {
        first++;
    }
    return first == listener && listeners_inter_broker(&broker->listeners) != NULL &&
           listeners_inter_broker(&broker->listeners)->protocol == SECURITY_PLAINTEXT &&
           config_text(broker->config, CONFIG_INTER_BROKER_LISTENER_NAME).length == 0;
}

bool peer_access_allows_listener(const struct broker *broker, const struct listener *listener)
{
    assert(listener != NULL);
    const struct quorum_voter *voter = static_voter(broker);
    if (listener->is_controller || (voter != NULL && voter->port == listener->port)) {
        return true;
    }
    return (listener->is_inter_broker || is_former_default(broker, listener)) &&
           (voter == NULL || !has_controller_listener(&broker->listeners));
}

/* An unregistered broker takes part in its partition groups until they are reassigned. */
static bool holds_replica(const struct replicas *replicas, int32_t node)
{
    uint32_t cursor = 0;
    const struct topic_image *topic;
    while ((topic = topic_index_next(&replicas->topics_by_id, &cursor)) != NULL) {
        for (uint32_t i = 0; i < topic->group_count; i++) {
            if (partition_group_has(&topic->groups[i], node)) {
                return true;
            }
        }
    }
    return false;
}

/* The metadata is not loaded yet, or a new voter may be the only one who can bring it. */
static bool lacks_metadata(const struct broker *broker)
{
    int32_t controller = directory_get(broker->directory, METADATA_GROUP_ID).leader;
    return !atomic_load(&broker->serving) ||
           (broker->changes_voters && !peers_is_alive(broker, controller));
}

bool peer_access_allows_node(struct shard *shard, const struct listener *listener, int32_t node)
{
    const struct broker *broker = shard->broker;
    const struct quorum_voter *voter = static_voter(broker);
    assert(peer_access_allows_listener(broker, listener));
    return listener->is_controller || voter != NULL || lacks_metadata(broker) ||
           replicas_knows_node(shard->replicas, node) || holds_replica(shard->replicas, node);
}

bool peer_access_allows_level(const struct broker *broker, const struct liveness_node *peer)
{
    return peer == NULL || liveness_max_format_level(peer) >= node_level(broker);
}
