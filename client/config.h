/* Client configuration: the bootstrap list and the properties of --command-config. */
#ifndef OTTLA_CLIENT_CONFIG_H
#define OTTLA_CLIENT_CONFIG_H

#include "client/failure.h"
#include "base/uuid.h"
#include "client/util/props.h"
#include "security/sasl.h"

struct address {
    const char *host; /* a name or a literal address, without brackets */
    int32_t port;
};

struct addresses {
    struct address *items;
    int32_t count;
};

/* A client inside a broker, which acts for a client of the HTTP API. It prints nothing, and borrows
 * `tls` and `sasl`, which are those of the node's own connections. In a service outside a broker,
 * only `admit_response` and `context` are set. */
struct client_proxy {
    struct address self;                 /* this broker */
    int (*connect_local)(void *context); /* a socket to it that needs no login; or -1 */
    /* Whether a response of this API and size may be read; if not, sets the failure. Null: yes. */
    bool (*admit_response)(void *context, int api, size_t bytes, struct last_failure *failure);
    void *context;
    struct view user; /* for PeerActAs, to other brokers; both empty: the node's own rights */
    struct view address;
    struct uuid incarnation; /* of this broker's process */
    struct view groups;      /* of the user */
};

struct client_config {
    struct addresses bootstrap;
    bool bootstraps_controllers; /* bootstrap.controllers (KIP-919) */
    const char *client_id;
    int32_t request_timeout_ms; /* request.timeout.ms: one attempt */
    int32_t api_timeout_ms;     /* default.api.timeout.ms: a call with all its retries */
    int32_t connect_timeout_ms; /* socket.connection.setup.timeout.ms */
    int32_t backoff_ms;         /* retry.backoff.ms */
    int32_t backoff_max_ms;     /* retry.backoff.max.ms */
    bool auto_creates_topics;   /* sets allowAutoTopicCreation in Metadata requests */
    struct tls_context *tls;    /* null: PLAINTEXT. The client that gets it frees it */
    struct sasl_provider *sasl; /* null: no login. The client frees it too */
    enum sasl_mechanism mechanism;
    int interrupt_fd; /* -1, or a descriptor (a signalfd) that ends every wait */
    uint64_t end_ms;  /* no retry loop lasts beyond this monotonic time; 0: no bound */
    const struct client_proxy *proxy; /* null in a tool */
    /* Returns a socket that stands for every broker and needs no login, or -1. May be null. */
    int (*connect_tunnel)(void *tunnel);
    void *tunnel;
    bool follows_switch;       /* like a stock client, it uses an address wherever that leads */
    bool is_quiet;             /* prints no warning about retries */
    size_t max_response_bytes; /* 0: CHANNEL_MAX_RESPONSE_BYTES */
};

/* Parses "host:port", "[v6]:port" or "PROTOCOL://host:port". */
MUST_USE bool client_parse_address(struct arena *arena, const char *text, struct address *address);

/* Takes the connection properties; the others stay unused. Returns an error message, or null. */
MUST_USE const char *client_config_read(struct arena *arena, struct props *props,
                                        const char *default_client_id,
                                        struct client_config *config);

#endif
