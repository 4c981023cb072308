/* A small synchronous ZooKeeper client that reads, writes and watches one node below /ottla, and
 * reads Kafka's nodes. It connects on demand, and again after a failure. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_SESSION_H
#define OTTLA_CLIENT_ZOOKEEPER_SESSION_H

#include "base/buffer.h"
#include "client/socket.h"

enum {
    ZOOKEEPER_NO_VERSION = -1, /* of a node that does not exist */
    ZOOKEEPER_CALL_MS = 4000,  /* the timeout of a connection and of each request */
};

struct zookeeper {
    struct addresses servers;
    const char *path;
    const char *chroot;      /* of Kafka's nodes, without a final slash */
    struct tls_context *tls; /* null: plain; zookeeper_close frees it */
    const char *user;        /* for DIGEST-MD5, which is used when it is needed; may be null */
    const char *password;
    bool sets_acl;    /* the nodes are writable only for that user */
    int interrupt_fd; /* -1, or a descriptor that ends every wait */
    struct last_failure failure;
    bool has_connected; /* a server has accepted a connection at some time */

    struct client_socket socket;
    struct buffer frame;
    int32_t xid;
    int32_t next_server;
    bool needs_login;
    bool has_protected;
    bool has_event;
};

/* Takes a value of zookeeper.connect, HOST[:PORT],...[/CHROOT], and the zookeeper.ssl.* and
 * zookeeper.set.acl properties. The strings are in the arena. Returns an error message, or null. */
MUST_USE const char *zookeeper_open(struct arena *arena, const char *connect, struct props *props,
                                    struct zookeeper *session);

/* Ends the session and frees it. */
void zookeeper_close(struct zookeeper *session);

/* Reads the node and watches it. *data is valid until the next call. */
MUST_USE bool zookeeper_read(struct zookeeper *session, struct view *data, int32_t *version);

/* Reads any node, into the arena. *data is the null view if it does not exist. */
MUST_USE bool zookeeper_get(struct zookeeper *session, const char *path, struct arena *arena,
                            struct view *data);

/* Adds the names of a node's children; none if it does not exist. */
MUST_USE bool zookeeper_list(struct zookeeper *session, const char *path, struct arena *arena,
                             struct strings *names);

/* Writes the node if it still has that version. *is_written is false if it has not. */
MUST_USE bool zookeeper_write(struct zookeeper *session, struct view data, int32_t version,
                              bool *is_written);

/* Waits until the node has changed since the last read, the connection is lost, or the time has
 * passed. False on an interrupt. */
bool zookeeper_wait(struct zookeeper *session, int32_t wait_ms);

#endif
