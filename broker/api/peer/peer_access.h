/* Which connections may use the private API keys, which give a node's rights.
 *
 * The inter-broker listener serves them to processes that have connected before. Except on a
 * voter of a static quorum, it also serves them to voters, registered brokers and holders of
 * replicas. A partition group accepts Raft and catch-up traffic only from its members, voters
 * and registered brokers. */
#ifndef OTTLA_BROKER_API_PEER_PEER_ACCESS_H
#define OTTLA_BROKER_API_PEER_PEER_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

struct broker;
struct connection;
struct listener;
struct request;
struct shard;

/* Whether a PeerHello gets a response. The inter-broker listener of a voter of a static quorum
 * gives one only to a process that has connected to the controller listener. */
bool peer_access_allows_hello(struct broker *broker, const struct listener *listener, int32_t node,
                              struct uuid incarnation);

/* Whether the node may open a link through the listener. A controller listener takes any node of
 * the cluster id, because brokers register there. The inter-broker listener, which clients may
 * share, takes only nodes that the metadata names, and processes that have connected before. */
bool peer_access_allows_node(struct shard *shard, const struct listener *listener, int32_t node,
                             struct uuid incarnation);

/* Whether the peer of this connection may read and write partitions through it. On a controller
 * listener, no registered broker may. */
bool peer_access_allows_partitions(const struct connection *connection);

/* The same for the traffic of one partition group. A sender that the metadata does not name is left
 * to the group, which rejects it with a reason (replicas_knows_sender). */
bool peer_access_allows_group(const struct connection *connection, int64_t group);

/* The same for a decoded catch-up or compaction request; true for any other. */
bool peer_access_allows_request(const struct request *request);

/* Whether the sender of a PeerActAs is a registered broker. */
bool peer_access_allows_acting(const struct shard *shard, struct uuid incarnation);

/* Why the connection may not send this API key, or null. A peer must also still read this node's
 * format level, which may have risen since PeerHello, and share its metadata history. */
const char *peer_access_fault(const struct request *request);

/* Whether this process may send PeerReverse or PeerRelay: it has completed PeerHello on another
 * connection. On the inter-broker listener it must also have responded at the node's address. */
bool peer_access_allows_route(const struct connection *connection, int32_t node,
                              struct uuid incarnation);

/* Whether a relay may lead from this connection to that kind of listener. A firewall may be all
 * that protects a controller listener, and an incarnation is no secret, so a request from another
 * listener must come from the node's registered host. */
bool peer_access_allows_relay(const struct connection *connection, int32_t node, bool to_broker);

#endif
