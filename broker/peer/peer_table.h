/* What a shard knows of the other nodes, for the files of this folder. */
#ifndef OTTLA_BROKER_PEER_PEER_TABLE_H
#define OTTLA_BROKER_PEER_PEER_TABLE_H

#include <event2/event.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"
#include "broker/peer/link.h"
#include "broker/peer/peers.h"

enum { PEERS_HINTS = 257 };

struct peers {
    struct shard *shard;
    struct list links;           /* struct peer_link */
    struct list due;             /* links with something to send */
    struct list leaving;         /* links of dropped nodes: freed at the end of the turn */
    struct list relays;          /* routes/relay.h */
    int relay_count;
    size_t waiter_count;         /* groups that wait for its links (link_flow.h) */
    struct list failed;          /* struct peer_call that could not be sent */
    struct shard_task flush;     /* at the end of the turn */
    struct shard_timer beat;     /* on shard 0, when there are others */
    uint64_t beat_ms;            /* the last one */
    struct shard_timer shard_beat; /* shard_beats.h */
    uint64_t shard_beat_ms; /* when it is due */
    struct list watches;         /* likewise */
    struct peer_link *hints[PEERS_HINTS]; /* by node id modulo the size: a main link, or null */
};

/* The main link to the node, or null. */
struct peer_link *peers_link(const struct shard *shard, int32_t node);

/* Adds the main link to a node that has none. */
struct peer_link *peers_add(struct shard *shard, int32_t node, const struct places *places);

/* Ends the link's calls, and frees it and the links that it owns at the end of this turn. */
void peers_leave(struct peer_link *link);

/* The link has something to send, or has to be looked at, at the end of this turn. */
void peers_due(struct peer_link *link);

/* The link is up: on shard 0, it announces all leaderships of this node. */
void peers_link_up(struct peer_link *link);

/* Collects what the link has to say of leaders. */
void peers_write_leaders(struct peer_link *link);

/* The link broke, or could not be made. One to a node that nobody has recorded, and that is not
 * heard, ends. */
void peers_link_broken(struct peer_link *link);

/* Another node than the link's answered there: a link to that one knows where to go, and is made
 * when there is none. */
void peers_met(const struct peer_link *link, int32_t node, struct view cluster_id);

/* Whether the link has nothing to look for now: it is one that meets others, and who leads the
 * metadata is known. A data or express link rests while its owner is down. */
bool peers_rests(const struct peer_link *link);

/* Where the link may meet any controller; null: nowhere. One link a node looks for it there. */
const struct meeting_places *peers_meeting(const struct peer_link *link);

/* The answer to one of the link's requests; `frame` begins with the answer's header. */
void peer_call_answered(struct peer_link *link, struct slice frame);

/* The link broke: its calls end. */
void peer_calls_closed(struct peer_link *link);

/* Ends calls that could not be sent. */
void peer_calls_fail(struct peers *peers);

/* The link has made progress: restarts the timeouts of the calls whose requests end behind this
 * position, and with `receives` also of those that wait for a large response. */
void peer_calls_extend(struct peer_link *link, uint64_t position, bool receives, uint64_t now_ms);

/* Ends calls whose time is over. */
void peer_calls_tick(struct peers *peers, uint64_t now_ms);

#endif
