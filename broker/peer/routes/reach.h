/* Reachability reports: each node tells its peers to which nodes it has direct links.
 *
 * They choose relays by that. Two brokers without a third have no relay, so a controller-only node
 * also sends each of them the other's leaderships, for Metadata responses.
 */
#ifndef OTTLA_BROKER_PEER_ROUTES_REACH_H
#define OTTLA_BROKER_PEER_ROUTES_REACH_H

#include <stdbool.h>
#include <stdint.h>

struct broker;
struct liveness_node;
struct peer_link;
struct shard;

enum { REACH_INTERVAL_MS = 500 };

/* Whether the link is up without a relay, and its node is alive. */
bool reach_is_direct(const struct peer_link *link);

/* Whether the node is alive and this shard has a link to it, by any route. True for this node. */
bool reach_is_mutual(const struct shard *shard, int32_t node);

/* Sends PeerClock and the leaderships on a main link of shard 0, if they are due. */
void reach_send(struct peer_link *link, uint64_t now_ms);

/* Stores a node's report. Any thread. */
void reach_note(const struct broker *broker, struct liveness_node *sender, const int32_t *nodes,
                int32_t count);

/* Whether the last report of `sender` names `target`. Any thread. */
bool reach_has(const struct broker *broker, int32_t sender, int32_t target);

/* Whether `controller` is a controller-only node that reaches `node`, while this shard has had no
 * route to that node for 5 s. */
bool reach_is_only_from(const struct shard *shard, int32_t controller, int32_t node);

/* A controller has sent this node's leaderships. False if they are to be ignored, because the node
 * is unknown or reports them itself. Any thread. */
bool reach_note_serving(struct broker *broker, int32_t node);

/* Whether clients may be sent to the node: it is alive here, or by a controller's reports. Any
 * thread. */
bool reach_is_serving(const struct broker *broker, int32_t node);

#endif
