/* Which nodes live, as every thread may ask.
 *
 * Whatever comes from a node proves it alive; a node from which nothing came for
 * ottla.node.silent.ms, or whose last incoming connection broke, is lost, and every shard is told
 * so once; likewise when it is back. Reading takes no lock. When the table is full, a new id takes
 * the entry of the node that has been dead longest, so state that is kept by an entry's position
 * must also store the id.
 */
#ifndef OTTLA_BROKER_PEER_LIVENESS_H
#define OTTLA_BROKER_PEER_LIVENESS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"
#include "broker/peer/false_alarms.h"

struct broker;
struct shard;
struct silent_shard;

/* The layer above the links. All functions run on the shard. */
struct peer_listener {
    void (*node_lost)(struct shard *shard, int32_t node);
    void (*node_back)(struct shard *shard, int32_t node);
    void (*shard_lost)(struct shard *shard, const struct silent_shard *lost); /* shard_beats.h */
    void (*group_ready)(struct shard *shard, uint64_t group, int32_t node);   /* link_flow.h */
};

enum {
    LIVENESS_NODES = 320,        /* CONTROLLER_MAX_BROKERS, controllers and new nodes */
    LIVENESS_HINTS = 1021,
    LIVENESS_BEAT_MS = 100,
    LIVENESS_GONE_MS = 5000,     /* nobody waits for a node that is lost for so long */
    LIVENESS_LEFT_MS = 300000    /* a controller that was silent for so long does not come back */
};

/* What a node said of its metadata log when a link to it was made. */
enum liveness_metadata { LIVENESS_NOT_ASKED, LIVENESS_EMPTY, LIVENESS_KEPT };

struct liveness_node {
    _Atomic uint32_t key;        /* node id + 1; 0: not in use */
    atomic_int incoming;         /* connections on which the node said hello */
    _Atomic uint64_t heard_ms;   /* monotonic */
    _Atomic int64_t wall_ms;     /* from its last PeerClock; 0: there was none */
    atomic_int metadata;         /* enum liveness_metadata */
    _Atomic int16_t max_format_level; /* from its last accepted PeerHello; 0: there was none */
    _Atomic uint64_t reached[LIVENESS_NODES / 64]; /* routes/reach.h: a bit for each table entry */
    _Atomic uint64_t first_report_ms; /* of the controllers' current series of reports about it */
    _Atomic uint64_t last_report_ms;
    atomic_bool is_relayed;      /* the main link of shard 0 takes a detour (routes/detour.h) */
    _Atomic int32_t disk_latency_us; /* from its last PeerClock; 0: unknown */
    atomic_bool is_disk_slow;    /* likewise */
    atomic_bool is_disk_full;    /* by its latest Raft message */
    atomic_bool alive;           /* not lost since it was last heard */
    atomic_bool is_foreign;      /* its metadata log has another history (histories.h) */
    atomic_bool back_told;       /* and the shards were told so */
    _Atomic uint32_t silent_ms;  /* nothing came for so long: it is lost */
    _Atomic uint64_t timed_out_ms; /* when it was lost for that reason; 0 once it is back */
    struct uuid incarnation;     /* of the process that said hello; guarded by the lock */
    struct uuid listening;       /* of the process that last responded at its address; likewise */
    struct uuid controller;      /* likewise: its data directory, if it is a controller; or zero */
    _Atomic uint64_t since_ms;   /* when that process was first met */
    _Atomic uint64_t link_count; /* PeerHellos from its shard 0 */
    _Atomic uint64_t announcing_link; /* the link_number of its last accepted PeerLeaders */
    uint64_t added_ms;           /* of the last liveness_add while it was not alive; locked */
};

struct liveness {
    pthread_mutex_t lock;        /* for hellos */
    uint32_t silent_ms;          /* ottla.node.silent.ms */
    _Atomic uint32_t timeout_ms; /* the same, or more after false alarms */
    struct false_alarms alarms;  /* only for liveness_check */
    _Atomic int32_t disk_latency_us;     /* of this node, for PeerClock */
    _Atomic uint64_t disk_slow_until_ms; /* likewise; monotonic */
    struct liveness_node nodes[LIVENESS_NODES];
    _Atomic uint16_t hints[LIVENESS_HINTS]; /* by id modulo the size: its likely entry */
    atomic_int relayed_links;    /* of this node, that are up */
    atomic_bool any;             /* a link to another node was made */
};

/* Starts with none; a node is lost when nothing came from it for so long. */
void liveness_init(struct liveness *liveness, uint32_t silent_ms);

/* The node's entry, made if it has none; null if the table is full and no node in it is dead. The
 * entry stays the node's while it is connected, and for LIVENESS_GONE_MS at least. Any thread. */
struct liveness_node *liveness_add(struct liveness *liveness, int32_t node);

/* The node has answered hello: which process it is, and whether it has anything of the metadata
 * log. A process other than the one before means that the node was lost meanwhile, and every shard
 * is told so. Any thread. */
void liveness_told(struct broker *broker, int32_t node, struct uuid incarnation,
                   bool keeps_metadata);

/* The node's place, or null. Any thread. */
const struct liveness_node *liveness_find(const struct liveness *liveness, int32_t node);

/* Records the highest format level that the node reads, after an accepted PeerHello. Any thread. */
void liveness_set_max_format_level(struct liveness *liveness, int32_t node, int16_t level);

/* That level; 0 if it is unknown or `node` is null. Any thread. */
int16_t liveness_max_format_level(const struct liveness_node *node);

/* The node whose place it is. */
int32_t liveness_id(const struct liveness_node *node);

/* Something came from the node. Any thread. */
void liveness_heard(struct liveness_node *node, uint64_t now_ms);

/* The node said hello on a connection; otherwise as liveness_told. False when another process with
 * the same node id is alive: one of the two has a wrong configuration, and together they would
 * break every promise. The process at the node's address always joins, because the other may be a
 * dead one whose PeerHello came late. Any thread. */
MUST_USE bool liveness_join(struct broker *broker, struct liveness_node *node,
                            struct uuid incarnation, uint64_t now_ms);

/* Whether this process of the node is the one that last completed a PeerHello, in either direction.
 * Any thread. */
bool liveness_knows_process(struct liveness *liveness, int32_t node, struct uuid incarnation);

/* Whether this process of the node last responded to a PeerHello of this node. Any thread. */
bool liveness_is_listening(struct liveness *liveness, int32_t node, struct uuid incarnation);

/* What the node said at hello: the data directory of a controller, or zero. Any thread. */
void liveness_is_controller(struct liveness *liveness, struct liveness_node *node,
                            struct uuid directory);

/* It is none any more, until it says hello again. Any thread. */
void liveness_forget_controller(struct liveness *liveness, int32_t node);

/* The directory of a controller; zero for other nodes. Any thread. */
struct uuid liveness_controller(struct liveness *liveness, int32_t node);

/* The controllers that were heard within LIVENESS_LEFT_MS; returns how many. Any thread. */
int liveness_controllers(struct liveness *liveness, uint64_t now_ms,
                         int32_t nodes[LIVENESS_NODES]);

/* A connection on which the node had said hello was closed. Any thread. */
void liveness_left(struct broker *broker, struct liveness_node *node);

/* Whether it was heard within ottla.node.silent.ms and is not lost. */
bool liveness_is_alive(const struct liveness_node *node, uint64_t now_ms);

/* Whether it has been unreachable for LIVENESS_GONE_MS, was never heard, or is null. The shards are
 * notified when it is back. Any thread. */
bool liveness_is_dead(const struct liveness_node *node, uint64_t now_ms);

/* For how long its process is known; 0 while it is not alive. */
uint64_t liveness_known_ms(const struct liveness_node *node, uint64_t now_ms);

/* For how long nothing came from it. */
uint64_t liveness_silent_ms(const struct liveness_node *node, uint64_t now_ms);

/* Looks for nodes that fell silent or are back; one thread calls it every LIVENESS_BEAT_MS. */
void liveness_check(struct broker *broker, uint64_t now_ms);

#endif
