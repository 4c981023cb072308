/* The middle of a detour (detour.h): copies bytes between two other nodes.
 *
 * The relay connects only to addresses at which its own links are up, or to the recorded controller
 * listener of a node to which one is. It lends none of its credentials: the two ends run TLS and
 * SASL with each other.
 */
#ifndef OTTLA_BROKER_PEER_ROUTES_RELAY_H
#define OTTLA_BROKER_PEER_ROUTES_RELAY_H

#include <stdbool.h>
#include <stdint.h>

struct peer_link;
struct peers;
struct shard;
struct transport;

enum { RELAYS_PER_SHARD = 256, RELAY_BUFFER_BYTES = 64 * 1024 /* for each direction */ };

/* The direct link to the target's inter-broker or controller listener. Null if the shard has none,
 * or is at its limit. */
const struct peer_link *relay_find_target(const struct shard *shard, int32_t target,
                                          bool to_broker);

/* Whether the shard reaches the node's registered host at the IP of this "IP:port". */
bool relay_is_host_of(const struct shard *shard, int32_t node, const char *address);

/* Takes over the detached socket, responds to its PeerRelay, and dials the link's address. */
void relay_open(struct shard *shard, struct transport *transport, int32_t correlation_id,
                const struct peer_link *target, bool to_broker);

/* Closes all relayed connections of a shard. */
void relays_close(struct peers *peers);

#endif
