/* The roster: the one ZooKeeper node through which the brokers of a stack and its tools find each
 * other. It is a JSON document that changes only by compare-and-set.
 *
 * The node is /ottla/cluster, with the chroot appended, percent-encoded. Its fields are:
 * - version, which is 1; cluster_id; and created_ms, for the case that two clusters meet;
 * - brokers, each with id, state, generated_id, relays, sets_acl, a random process token, and
 *   endpoints, the inter-broker one first;
 * - requests: Kafka requests of tools, with id, queued, taken, and request and response in
 *   base64.
 *
 * A broker with an empty directory writes its entry as `waiting`, over any former one with its
 * id. A running member changes that to `admitted`; the broker then writes `member`, and joins.
 * If the roster has no member one second later, the broker writes a new cluster id and `member`
 * in one step, and formats its directory as standalone. That wait lets running members restore
 * a lost roster first.
 *
 * A member's entry stays while it is down, so no cluster is created while one may still have
 * data. Each member keeps a copy in zookeeper.roster, with an origin of founder, joiner or
 * single, and takes its bootstrap servers from that. One whose address has changed first asks
 * ZooKeeper, because the others' may have too. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_ROSTER_H
#define OTTLA_CLIENT_ZOOKEEPER_ROSTER_H

#include "client/zookeeper/session.h"

enum { ROSTER_BROKERS_MAX = 256, ROSTER_MAX_BYTES = 512 * 1024 };

enum roster_state {
    ROSTER_WAITING,  /* it has an empty data directory */
    ROSTER_ADMITTED, /* a running member has seen it */
    ROSTER_MEMBER,   /* its directory belongs to the cluster */
};

struct roster_broker {
    int32_t id;
    enum roster_state state;
    bool is_id_generated;
    bool relays;              /* it runs the requests of tools */
    bool sets_acl;            /* only tools with a login can write them */
    const char *process;      /* random for each start; empty in an entry restored by another */
    struct strings endpoints; /* PROTOCOL://HOST:PORT; at least the inter-broker one, first */
};

struct roster_brokers {
    struct roster_broker *items;
    int32_t count;
};

/* A Kafka request that a tool hands to the brokers (relay.h). The frames have no length field. */
struct roster_request {
    const char *id;
    bool is_queued; /* the tool does not wait for a response */
    bool is_taken;  /* by a broker */
    struct view request;
    struct view response; /* null until it has run; empty if that failed */
};

struct roster_requests {
    struct roster_request *items;
    int32_t count;
};

struct roster {
    const char *cluster_id; /* empty until a broker has created the cluster */
    int64_t created_ms;
    struct roster_brokers brokers;
    struct roster_requests requests;
    const char *origin; /* only in a broker's own copy; may be empty */
    int32_t version;    /* of the node */
};

/* Parses the document into the arena. Empty text is the empty roster. */
MUST_USE bool roster_parse(struct arena *arena, struct view text, struct roster *roster);

/* The document, in the arena. */
const char *roster_format(struct arena *arena, const struct roster *roster);

/* Reads the roster and watches it. A failure is in the session. */
MUST_USE bool roster_read(struct zookeeper *session, struct arena *arena, struct roster *roster);

/* Writes a roster that was read and changed. False on a failure, and if another client has changed
 * it since; zookeeper_wait returns at once in the latter case. */
bool roster_write(struct zookeeper *session, struct arena *arena, const struct roster *roster);

/* The broker with this id; null if there is none. */
struct roster_broker *roster_find(const struct roster *roster, int32_t id);

/* Replaces the broker with the same id, or adds it. */
void roster_put(struct arena *arena, struct roster *roster, const struct roster_broker *broker);

/* The request with this id; null if there is none. */
struct roster_request *roster_find_request(const struct roster *roster, const char *id);

/* Removes a request of the roster; the others keep their order. */
void roster_remove_request(struct roster *roster, struct roster_request *request);

/* The number of members, apart from the broker with this id. */
int roster_members(const struct roster *roster, int32_t except_id);

/* The HOST:PORT of an endpoint. */
const char *roster_address(const char *endpoint);

#endif
