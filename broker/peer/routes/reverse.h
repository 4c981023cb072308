/* Reverse links: a controller-only node reaches a broker over connections that the broker opens.
 *
 * While a broker's link to such a node is up, the broker makes an offer for each of that node's
 * shards: it connects, logs in and sends PeerReverse. The roles then swap. The controller uses the
 * socket for its link, and the broker serves it as a connection on a controller listener.
 */
#ifndef OTTLA_BROKER_PEER_ROUTES_REVERSE_H
#define OTTLA_BROKER_PEER_ROUTES_REVERSE_H

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct peer_link;
struct place;
struct shard;
struct transport;

/* On a broker whose main link has come up: makes this shard's part of `count` offers. */
void reverse_offer(struct peer_link *link, int32_t count);

/* Closes the connection of an offer; does nothing for other links. */
void reverse_close(struct peer_link *link);

/* Renews the offer that this connection came from, if any. */
void reverse_connection_closed(struct connection *connection);

/* False if the connection was offered to another node than this one. */
bool reverse_allows_hello(const struct connection *connection, int32_t node);

/* On a controller: passes an offered, detached socket to the shard's link. Any thread. */
void reverse_accept(struct shard *shard, int32_t node, struct transport *transport);

/* Whether the link's last attempt went to a broker that is expected to connect by itself. */
bool reverse_is_awaited(const struct peer_link *link);

/* The address to try next, skipping a broker that connects by itself; null if there is none. */
const struct place *reverse_place_to_dial(struct peer_link *link);

#endif
