/* Express links, on which small messages pass the records that fill a link.
 *
 * A link that carries partition groups owns a second connection to the same listener. It is idle
 * unless its owner has a backlog (link_flow.h) or is down. It then takes votes, heartbeats and
 * responses. Within EXPRESS_BYTES in flight it also takes calls, and appends that overtake no
 * other append.
 * The other node sees one more ordinary link.
 *
 * A burst of over 64 KiB and four times the last tick's bytes counts as a backlog too. Leader
 * announcements must stay in order, so they wait on the main link. */
#ifndef OTTLA_BROKER_PEER_EXPRESS_H
#define OTTLA_BROKER_PEER_EXPRESS_H

#include <stdbool.h>
#include <stdint.h>

struct peer_link;
struct raft_message;

enum { EXPRESS_BYTES = 16 * 1024 };

/* Gives a link that is up its express link, if it has none. */
void express_open(struct peer_link *link);

/* The link has come up: its express link, if any, connects to the same place. */
void express_update(struct peer_link *link);

/* The link for a small message that needs no order: this one or its express link. */
struct peer_link *express_route(struct peer_link *link);

/* Likewise for a Raft message, or the heartbeat of a shard. The caller must send it there. */
struct peer_link *express_route_raft(struct peer_link *link, const struct raft_message *message);

/* Likewise for a call whose request has so many bytes. */
struct peer_link *express_route_call(struct peer_link *link, uint64_t bytes);

/* Whether a first append (raft_message.is_first) of so many bytes would take the express link. */
bool express_has_room(const struct peer_link *link, uint64_t bytes);

#endif
