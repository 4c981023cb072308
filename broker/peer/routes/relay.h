/* The middle of a detour (detour.h): copies bytes between two other nodes.
 *
 * The relay connects only to addresses that it uses for the target itself, and lends none of its
 * credentials: the two ends run TLS and SASL with each other.
 */
#ifndef OTTLA_BROKER_PEER_ROUTES_RELAY_H
#define OTTLA_BROKER_PEER_ROUTES_RELAY_H

#include <stdbool.h>
#include <stdint.h>

struct peers;
struct place;
struct shard;
struct transport;

enum { RELAYS_PER_SHARD = 256, RELAY_BUFFER_BYTES = 64 * 1024 /* for each direction */ };

/* The target's inter-broker or controller listener. Null if the shard has no direct link to the
 * target, knows no such listener, or is at its limit. */
const struct place *relay_find_target(const struct shard *shard, int32_t target, bool to_broker);

/* Takes over the detached socket, responds to its PeerRelay, and connects it to that place. */
void relay_open(struct shard *shard, struct transport *transport, int32_t correlation_id,
                int32_t target, const struct place *place);

/* Closes all relayed connections of a shard. */
void relays_close(struct peers *peers);

#endif
