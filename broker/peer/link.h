/* One outgoing connection of a shard to another node.
 *
 * Happy path: the host is resolved, the socket connects, the node logs in if the listener has
 * SASL, PeerHello is answered, and from then on the link is up: what was collected in a turn goes
 * out at its end. Failures: whatever breaks is
 * said in the log, and the link is made again after 20 ms to 1 s (5 s when the other node refused
 * it), at the next of the node's places when no connection was made. What was to be sent is gone
 * then.
 */
#ifndef OTTLA_BROKER_PEER_LINK_H
#define OTTLA_BROKER_PEER_LINK_H

#include <event2/buffer.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/block.h"
#include "base/list.h"
#include "base/view.h"
#include "broker/net/transport.h"
#include "broker/peer/frames.h"
#include "broker/peer/link_dial.h"
#include "broker/peer/link_flow.h"
#include "broker/peer/peers.h"
#include "broker/peer/places.h"
#include "broker/peer/routes/detour.h"

enum {
    LINK_BACKOFF_MAX_MS = 1000,
    LINK_HELLO_MS = 2000,          /* for the response to PeerHello */
    LINK_UNACKNOWLEDGED_MS = 2000, /* TCP_USER_TIMEOUT */
    LINK_SILENT_MS = 5000,         /* without a receipt, or the failure timeout if that is longer */
};

enum link_state {
    LINK_WAITING,                /* for its next try */
    LINK_RESOLVING,
    LINK_CONNECTING,
    LINK_GREETING,
    LINK_UP
};

/* An answer being read: a four-byte size, then that many bytes. */
struct answer_reader {
    uint8_t head[4];
    size_t head_have;
    struct block *block;
    size_t length;
    size_t have;
};

enum { LINK_ANYBODY = -1 };      /* as the node of a link that never comes up: peers_meet */

/* An auxiliary link only establishes a connection, for routes/. It is not among the shard's links
 * and never comes up. Exactly one of the first two callbacks is set. */
struct link_purpose {
    void (*logged_in)(struct peer_link *link);
    void (*greeted)(struct peer_link *link, const struct peer_hello_response *hello);
    void (*failed)(struct peer_link *link); /* may be null; the link retries unless it is retired */
};

struct peer_link {
    struct list_link link;       /* in the shard's links */
    struct list_link due;        /* in the shard's links with something to send */
    struct shard *shard;
    int32_t node;
    struct peer_link *data;      /* of a main link: its data link, or null (data_link.h) */
    struct peer_link *express;   /* of a main or data link: its express link, or null (express.h) */
    struct peer_link *main;      /* of a data or express link: its owner; null for a main link */
    bool is_express;
    const struct link_purpose *purpose; /* of an auxiliary link; else null */
    void *owner;                 /* likewise */
    struct list auxiliaries;     /* retired when this link's connection ends */
    struct connection *reversed; /* of an offer: the connection that it became (routes/reverse.h) */
    int32_t offered_shard;       /* likewise */
    bool is_reversed;            /* the other node has opened the connection */
    bool is_to_controller;       /* while it is up: the other node is no broker */
    struct detour detour;
    struct places places;
    struct place place;          /* the one being tried, or where it is up */
    enum link_state state;
    int16_t max_format_level;    /* that the other node reads, while it is up */
    int16_t announced_level;     /* this node's format level, as last sent on this connection */
    struct transport *transport; /* null: none */
    unsigned life;               /* counts connections that ended */
    struct shard_timer timer;    /* next try, or the end of patience */
    struct link_dial dial;
    struct link_login *login;    /* while greeting, before PeerHello */
    struct ip_addresses addresses;
    int address;                 /* the one being tried */
    bool is_pinned;              /* `addresses` is fixed: the host is not resolved */
    uint32_t backoff_ms;
    uint64_t changed_ms;         /* when it was made, came up or ceased to be up */
    uint64_t hello_ms;           /* when it sent PeerHello */
    uint64_t down_ms;            /* when it ceased to be up; 0: never was */
    struct evbuffer *out;
    struct raft_outbox outbox;
    struct link_flow flow;
    unsigned stalls;             /* the latest connections that have ended without progress */
    struct peer_leaders_request_leader *leaders;
    size_t leader_count;
    size_t leader_capacity;
    bool leaders_are_all;        /* these are all that this node leads: the first on a link */
    struct answer_reader answer;
    int32_t correlation_id;      /* of the latest request */
    struct list calls;           /* struct peer_call, under way */
    bool sent;                   /* something since the last beat */
    uint32_t beats_left;         /* of a main link (shard_beats.h) */
    uint64_t clock_due_ms;       /* of the next PeerClock; monotonic */
    uint64_t dropped;            /* Raft messages that found no room */
};

/* A link that connects from now on. On the shard's thread, or before it runs. */
struct peer_link *link_new(struct shard *shard, int32_t node, const struct places *places);

/* An auxiliary link that connects from now on, and is put in the owner's list. */
struct peer_link *link_new_auxiliary(struct shard *shard, int32_t node, const struct places *places,
                                     const struct link_purpose *purpose, struct list *list);

/* Makes a new auxiliary link dial only the address at which a direct link is up. */
static inline void link_pin(struct peer_link *link, const struct peer_link *direct)
{
    link->addresses.list[0] = direct->addresses.list[direct->address];
    link->addresses.count = 1;
    link->is_pinned = true;
}

/* Disconnects an auxiliary link, and frees it at the end of this turn. */
void link_retire(struct peer_link *link);

/* Returns the link's socket, detached. The state and the timer stay. */
struct transport *link_take_transport(struct peer_link *link);

/* Replaces the link's connection with a detached one. `hello` is the accepted response on it; if
 * that is null, the other node has opened the connection, and PeerHello is sent now. */
void link_adopt(struct peer_link *link, struct transport *transport,
                const struct peer_hello_response *hello);

/* Ends the connection or the attempt, and retries after a backoff. */
void link_break(struct peer_link *link, const char *why);

/* The same for a fault that only an operator can end, with a longer backoff. */
void link_give_up(struct peer_link *link, const char *why);

/* Puts the link's new transport on its shard's loop. */
void link_attach(struct peer_link *link);

/* The transport has connected to this host: logs in if `dial` has SASL, and sends PeerHello. */
void link_connected(struct peer_link *link, const struct dial_security *dial, const char *host);

/* Collects a request, also before PeerHello. */
void link_send(struct peer_link *link, int16_t api_key, int16_t api_version, const void *message);

/* Its places are others: the one whose turn it is is tried now. A connection that is up stays: the
 * node said hello on it, and breaking it would look like a loss of the node to both sides. */
void link_moved(struct peer_link *link);

/* Tries now, if it waits for the next try or for a connection. */
void link_hurry(struct peer_link *link);

/* Closes it; it must not be used by who calls. Calls must be gone. */
void link_free(struct peer_link *link);

/* Collects for the end of this turn; dropped when the link is not up, or (Raft) full. */
void link_send_raft(struct peer_link *link, uint64_t group, const struct raft_message *message,
                    struct payload_place place);
void link_send_leader(struct peer_link *link, const struct peer_leaders_request_leader *leader);

/* Collects a request; `body` is copied. Returns its correlation id. The link is up. */
int32_t link_request(struct peer_link *link, int16_t api_key, int16_t api_version,
                     struct view body);

struct node_name {
    char text[24];
};

/* "node 3", as the subject of a problem (io/problems.h). */
struct node_name node_name_of(int32_t node);
#define ABOUT_LINK(link) ABOUT(link, view_text(node_name_of((link)->node).text))

/* Writes what was collected. */
void link_flush(struct peer_link *link);

/* Sends something when nothing was sent since the last beat, if the link is up. */
void link_beat(struct peer_link *link);

#endif
