/* A client's connection: frames come in, answers go out in the order of their requests.
 *
 * Happy path: bytes are read straight into the frame's block, the frame becomes a request
 * (broker/request/request.h), its answer is queued and written at the end of the loop's turn.
 * Several requests may be in flight; responses keep their order, as Kafka clients expect.
 * A bad frame closes this connection with a logged reason and touches nobody else.
 */
#ifndef OTTLA_BROKER_NET_CONNECTION_H
#define OTTLA_BROKER_NET_CONNECTION_H

#include <event2/buffer.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/block.h"
#include "base/buffer.h"
#include "base/list.h"
#include "base/view.h"
#include "broker/net/clients/activity.h"
#include "broker/net/clients/client_memory.h"
#include "broker/net/frame_budget.h"
#include "broker/net/receipts.h"
#include "broker/net/response_budget.h"
#include "broker/net/shard.h"
#include "broker/net/unauthenticated.h"
#include "security/login_term.h"

struct fetch_session;
struct listener;
struct liveness_node;
struct peer_link;
struct probation;
struct sasl_login;
struct transport;
struct watch_set;

enum {
    CONNECTION_ADDRESS_BYTES = 64,  /* "[IPv6]:port" and a final zero */
    CONNECTION_MAX_PIPELINED = 64,  /* requests under way before reading stops */
    CONNECTION_PEER_PIPELINED = 64 * 1024, /* the same for another node */
    /* Frames between nodes, in both directions. It holds the largest batch, whatever the settings
     * of either node (broker/replica/append.h). */
    CONNECTION_PEER_FRAME_MAX_BYTES = (1024 + 16) * 1024 * 1024,
};

/* A frame being read: a four-byte size, then that many bytes. */
struct frame_reader {
    uint8_t head[4];
    size_t head_have;
    struct block *block;         /* grows with what has arrived, not with what was announced */
    size_t length;               /* announced */
    size_t have;
    size_t wanted_bytes;         /* the block's next size */
    struct frame_charge charge;  /* none for another node's frame */
};

struct connection {
    struct shard_task flush;
    struct shard_task resume;    /* in the shard's `postponed` */
    struct shard_task turn;      /* in its `queued`, or waiting for the response budget */
    struct list_link link;       /* in the shard's connections, least recently active first */
    struct list_link paused;     /* in the list of those waiting for memory */
    struct unauthenticated unauthenticated;
    struct shard *shard;
    const struct listener *listener;
    struct transport *transport; /* null when closed */
    bool closed;
    bool reading;
    bool has_turn;               /* `turn` is running, and has begun no request yet */
    bool closing_after_answers;
    bool closing_when_idle;      /* with the answer behind which nothing is under way */
    bool came_late;              /* while the broker stops */
    bool was_served;             /* a request other than ApiVersions has completed */
    bool counted;                /* in the process's register of connections */
    bool spliced;                /* a file range is among what is still to be written */
    bool has_bare_frames;        /* SASL tokens come without a request header */
    bool has_unreadable;         /* a file range could not be read: the connection is to close */
    bool has_share_sessions;     /* it has opened one (features/queues/session.h) */
    char *principal;             /* the user name; owned. Null: ANONYMOUS, or not known yet */
    struct block *groups;        /* of its latest login, as in struct principal; null: none */
    uint64_t groups_id;          /* changes with them */
    bool is_acting;              /* its principal is from PeerActAs, not from its login */
    bool is_service;             /* of a node's own service: no ACL or quota applies */
    bool is_local;               /* from a thread of this process (broker/net/local_socket.h) */
    bool is_reversed;            /* this node has opened it (broker/peer/routes/reverse.h) */
    bool is_delegated;           /* it logged in with a delegation token */
    struct login_term term;      /* of its latest login */
    struct sasl_login *login;    /* broker/api/security/sasl_login.h; null before a handshake */
    struct probation *probation; /* broker/net/probation.h; null: within the limits */
    struct liveness_node *peer;  /* of the node that said hello here; null: a client */
    uint64_t peer_since_ms;      /* that node's since_ms at the PeerHello */
    uint64_t link_number;        /* its link_count then; 0: not from its shard 0 */
    struct receipts receipts;
    struct peer_link *opener;    /* of a reversed one, while both exist */
    struct shard *works_for;     /* the shard that all its last requests went to, if another one */
    unsigned worked_for;         /* how many those are */
    struct shard *moves_to;      /* when nothing is under way; null: it stays */
    struct mail move;
    int32_t session_id;          /* of the fetch session used last here; 0: none */
    struct fetch_session *session; /* that one, while it goes over with the connection; owned */
    struct watch_set *watches;   /* of its Fetch requests without a session; null during one */
    struct watch_set *share_watches; /* likewise, of ShareFetch */
    uint64_t share_holder;       /* of the share session that has left those */
    struct evbuffer *out;
    size_t unsent_bytes;         /* its charge (broker/net/response_budget.h) */
    struct unsent_records records; /* likewise */
    struct frame_reader frame;
    struct buffer rest;          /* read, but not begun: too many requests are under way */
    struct list ranges;          /* of files, in `out` (broker/net/file_range.h) */
    uint64_t sent_bytes;         /* since the connection was opened */
    struct buffer sends;         /* broker/net/send_times.h */
    struct list requests;        /* struct request, oldest first */
    unsigned request_count;
    unsigned waiting_count;      /* of them, not begun (broker/request/request_order.h) */
    unsigned waiter_count;       /* of them, no Produce (broker/request/waiting.h) */
    uint64_t synced_partition_group; /* the coordinator's, at its last SyncGroup here; 0: none */
    struct validation *validating; /* its last Produce request that is not validated yet */
    struct shard_timer mute;     /* while it is set, the connection is not read */
    uint64_t muted_until_ms;     /* monotonic */
    uint64_t stranded_ms;        /* monotonic: its first error in isolation (request/isolation.h) */
    uint64_t active_ms;          /* monotonic: last byte read or written */
    char address[CONNECTION_ADDRESS_BYTES];
    char software_name[64];      /* from ApiVersions */
    char software_version[64];
    struct client_activity activity;
    char *close_reason;          /* owned (broker/net/clients/history.h) */
};

/* The user of the connections. All functions run on the connection's shard. */
struct connection_handler {
    /* Takes over the frame's reference and its charge, and adds one to request_count. */
    void (*frame_received)(struct connection *connection, struct block *frame, size_t length,
                           struct frame_charge charge);
    /* The TLS handshake is complete. Without SASL, it authenticates or closes the connection. */
    void (*secured)(struct connection *connection);
    /* Begins the requests that had to wait for earlier ones. */
    void (*begin_requests)(struct connection *connection);
    /* Whether requests of the API pass those that may be expensive. */
    bool (*is_routine)(const struct broker *broker, int16_t api_key);
    /* Appends the responses that are due to `out`, unless it is closed, and ends their requests. */
    void (*write_responses)(struct connection *connection);
    /* The socket was closed; the requests in flight are to end. */
    void (*closed)(struct connection *connection);
    /* The connection migrates: on the old shard, then on the new one. */
    void (*leaving)(struct connection *connection);
    void (*arrived)(struct connection *connection);
    /* For a connection of another node: bytes came; for how long none came on any connection. */
    void (*peer_heard)(struct liveness_node *node, uint64_t now_ms);
    uint64_t (*peer_silent_ms)(const struct liveness_node *node, uint64_t now_ms);
};

/* The connections of one shard. */
struct connections {
    struct list all;             /* least recently active first */
    struct list paused;          /* waiting for frame memory, oldest first */
    struct list over_limit;      /* struct probation, oldest first */
    struct unauthenticated_set unauthenticated;
    struct frame_budget budget;
    struct response_budget responses;
    struct list shared_bodies;   /* broker/net/shared_body.h */
    struct shard_task resume;    /* gives freed memory to the paused ones */
    uint64_t received_bytes;     /* of complete frames, since the start */
    struct list parked;          /* struct request: broker/request/parking.h */
    struct list leaderless;      /* struct leader_wait: broker/api/leader_wait.h */
    struct shard_timer leader_timer;
    struct list forwards;        /* struct produce_forward: broker/api/records/produce_forward.h */
    struct shard_timer forward_timer;
    struct block_pool *pool;     /* for frames of other nodes; null before the first */
    struct client_history *history; /* broker/net/clients/history.h; null before the first */
    uint64_t counted_ms;         /* of the last client_history_count */
    struct buffer error_counts;  /* broker/net/clients/error_counts.h */
    atomic_uint count;           /* changed by the shard alone */
};

/* What connections of the whole process share; bounds are Kafka's keys. */
struct connection_limits {
    size_t max_frame_bytes;          /* socket.request.max.bytes */
    size_t max_queued_bytes;         /* each shard's frame budget */
    size_t max_unsent_bytes;         /* each shard's response budget */
    uint64_t max_idle_ms;            /* connections.max.idle.ms */
    size_t max_login_frame_bytes;    /* sasl.server.max.receive.size */
    uint64_t authentication_ms;      /* ottla.authentication.timeout.ms */
    int receive_buffer_bytes; /* of sockets; 0: the system's own, which grow with what is needed */
    int send_buffer_bytes;
};

/* Starts with none. */
void connections_init(struct connections *connections);

/* Releases what there is, when all are closed. */
void connections_free(struct connections *connections);

/* Takes over the transport of an accepted connection. `address` is its printable peer address. */
struct connection *connection_open(struct shard *shard, struct transport *transport,
                                   const struct listener *listener, const char *address);

/* Closes the socket now; logs the reason (null: the client closed, no line). The connection stays
 * in memory until its requests under way are done. */
void connection_close(struct connection *connection, const char *reason);

/* Closes the connection but not its socket, and returns that, detached. Unprocessed input and
 * unsent output are dropped. */
struct transport *connection_take_transport(struct connection *connection);

/* The connection has proven to be of this user, whose name is copied; null: ANONYMOUS. */
void connection_authenticated(struct connection *connection, struct view principal);

/* Replaces the groups of its user. Requests that have begun keep the earlier ones. */
void connection_set_groups(struct connection *connection, struct view groups);

/* The other side is another node of the cluster, which said hello: from now on the bounds on
 * clients do not hold for it, its answers are written as they come, and what it sends proves it
 * alive. liveness_join was asked and said yes. When that is answered the connection goes over to
 * `home`, where the groups live that it speaks of: each message saves a way between threads. */
void connection_becomes_peer(struct connection *connection, struct liveness_node *node,
                             struct shard *home);

/* Notes that a client's request is for this shard alone. After many in a row for another shard,
 * the connection migrates there with its fetch session as soon as it has no request in flight,
 * unless that shard has more connections. Its requests then stay on one thread. */
void connection_works_for(struct connection *connection, struct shard *shard);

/* Called when a request at any place of the queue has its answer: writes what is due in order; to
 * another node whatever has its answer. */
void connection_answered(struct connection *connection);

/* Whether the connection's next request may begin now. If not, begin_requests runs when it may. */
bool connection_may_begin(struct connection *connection, int16_t api_key);

/* Whether the time slice is over for it. It then reads and writes in a later one. */
bool connection_is_postponed(struct connection *connection);

/* Takes it out of the queues of the last two functions. */
void connection_stop_waiting(struct connection *connection);

/* Whether its next frame would only queue behind a waiting request, in a share that is filling. */
bool connection_must_not_queue(const struct connection *connection);

/* Throttling: reads nothing for so long, unless it is muted for longer already. 0 does nothing. */
void connection_mute(struct connection *connection, int32_t duration_ms);

/* Returns a frame's charge to the shard's budget. */
void connection_release_frame(struct connection *connection, struct frame_charge *charge);

/* Whether a node has opened it: for itself, for one of its services or for an HTTP request. */
static inline bool connection_is_internal(const struct connection *connection)
{
    return connection->is_local || connection->is_acting || connection->is_reversed;
}

/* Whether it waits for the broker: for memory, or for a time slice. It is not read meanwhile. */
static inline bool connection_is_waiting(const struct connection *connection)
{
    return list_contains(&connection->paused) || list_contains(&connection->turn.link) ||
           list_contains(&connection->resume.link);
}

/* Whether it has no request in flight, and no byte to read or write. */
bool connection_is_idle(const struct connection *connection);

/* While draining: ends a served, idle connection in one segment with its corked response, so that
 * the client sends no request that would be lost. Returns whether it has ended. */
bool connection_end_with_response(struct connection *connection);

/* The shard's connections that wait for the memory of frames or responses. */
size_t connections_waiting_for_memory(const struct connections *connections);

/* Closes idle connections, resumes paused ones; called at each tick of the shard. */
void connections_tick(struct shard *shard, uint64_t now_ms);

/* The broker stops: clients' connections close where no request crosses that: together with the
 * answer behind which nothing is under way, or when they have been quiet for 100 ms; those that
 * came late only when `all` is set. Returns whether none is left on any shard, as each may need
 * this one for its requests; otherwise it is to be asked again. */
bool connections_drain(struct shard *shard, bool all);

/* Closes all connections of the shard, at the end. */
void connections_close_all(struct shard *shard);

/* Takes the connection out of the limits and ends its probation, for one that a node has opened. */
void connection_uncount(struct connection *connection);

#endif
