/* A broker whose cluster meets in ZooKeeper: its entry in the roster, and its own copy of the
 * roster, which lets it start without ZooKeeper and restore a roster that was lost. */
#ifndef OTTLA_CLI_CONTAINER_ZOOKEEPER_MEMBER_H
#define OTTLA_CLI_CONTAINER_ZOOKEEPER_MEMBER_H

#include <stdatomic.h>

#include "client/zookeeper/roster.h"

#define MEMBER_LOG "zookeeper"
#define MEMBER_FILE "zookeeper.roster"

enum member_origin {
    MEMBER_NEW,     /* the data directory is empty */
    MEMBER_FOUNDER, /* it created the quorum */
    MEMBER_JOINER,
    MEMBER_SINGLE, /* its data is from single-node mode, in which it stays for now */
};

struct member {
    atomic_int references;
    struct arena arena;
    struct zookeeper session;
    const char *connect; /* zookeeper.connect */
    const char *path;    /* of the copy */
    int32_t timeout_ms;  /* zookeeper.connection.timeout.ms */
    const char *sign;    /* a setting that indicates other brokers; may be null */
    enum member_origin origin;
    struct roster_broker self;
    char *copy; /* the text of the copy; null while the origin is MEMBER_NEW */
};

enum member_verdict {
    MEMBER_AGREES,
    MEMBER_CHANGED, /* the roster is to be written */
    MEMBER_FOREIGN, /* it is that of another cluster, which stays */
};

/* With one reference. */
struct member *member_new(void);

/* The last release frees it. Null is allowed. */
void member_release(struct member *member);

/* Reads the copy and its origin, if the file exists. False, logged, if it is unreadable. */
MUST_USE bool member_load(struct member *member);

/* The copy, parsed into the arena. */
struct roster member_known(const struct member *member, struct arena *arena);

/* Makes the copy that of this roster. Returns whether it has changed. */
bool member_remember(struct member *member, struct arena *arena, const struct roster *roster);

/* Writes the copy durably. A failure is logged. */
bool member_store(const struct member *member);

/* Changes the roster to name this broker and its cluster, and to admit the waiting brokers. */
enum member_verdict member_reconcile(const struct member *member, struct arena *arena,
                                     struct roster *roster);

/* Removes the members of the roster's cluster, and gives it another one. */
void member_replace_cluster(struct roster *roster, const char *cluster_id, int64_t created_ms);

#endif
