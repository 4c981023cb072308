/* Which connections may use the private API keys, which give a node's rights. */
#ifndef OTTLA_BROKER_API_PEER_PEER_ACCESS_H
#define OTTLA_BROKER_API_PEER_PEER_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

struct broker;
struct listener;
struct liveness_node;
struct shard;

/* Whether other nodes connect through this listener. They reach a voter of a static quorum on its
 * controller listener alone, and any other node on its inter-broker listener too. */
bool peer_access_allows_listener(const struct broker *broker, const struct listener *listener);

/* Whether the node may open a link through the listener. A controller listener takes any node of
 * the cluster id, because brokers register there. The inter-broker listener, which clients may
 * share, takes only nodes that the metadata names. */
bool peer_access_allows_node(struct shard *shard, const struct listener *listener, int32_t node);

/* Whether the peer of a connection still reads this node's format level, which may have risen since
 * PeerHello. True for a client, whose `peer` is null. */
bool peer_access_allows_level(const struct broker *broker, const struct liveness_node *peer);

#endif
