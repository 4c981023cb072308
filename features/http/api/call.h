/* One request to a service, as the HTTP listener hands it to its implementation. That is a
 * Kafka client of the cluster, which runs on a thread of its own and may block. */
#ifndef OTTLA_FEATURES_HTTP_API_CALL_H
#define OTTLA_FEATURES_HTTP_API_CALL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/histogram.h"
#include "base/uuid.h"
#include "features/http/body.h"
#include "features/http/redpanda.h"
#include "features/http/response.h"
#include "broker/security/acl.h"
#include "protocol/producer_identity.h"
#include "security/http_tls.h"

struct broker;
struct dial_security;
struct http_gateway;
struct service_memory;

/* A row of the node's key table. The texts are static. */
struct setting_info {
    const char *status;      /* "supported", "ignored" or "rejected"; null for an unknown key */
    const char *description; /* these three may be null */
    const char *allowed;
    const char *default_value;
};

/* The headers of a page of records whose body is not JSON. */
struct http_page {
    char *next_cursor; /* owned; null: no such page */
    int64_t remaining;
    int64_t behind_transaction;
    int64_t undecoded;
};

struct http_api_call {
    const char *method;
    const char *path;          /* after the service's prefix; not decoded */
    const char *query;         /* likewise; empty if there is none */
    struct view body;          /* empty with `reads_bodies` */
    const char *body_type;     /* the Content-Type header, or empty */
    const char *accepted_type; /* the Accept header, or empty */
    const char *origin;        /* "http://HOST:PORT", by the Host header */
    const char *cluster_name;  /* for people; null or empty: none */
    int http_port;             /* on which it has arrived */
    bool is_head;              /* the method is "GET", but the body will not be sent */
    uint64_t arrival_ns;
    struct principal principal;
    bool is_plain_java;   /* User-Agent is Java/..., without Confluent-Accept-Unknown-Properties */
    bool is_from_node;    /* a lookup for schema validation, with no client behind it */
    bool is_for_redpanda; /* the path is one of Redpanda's admin API */
    bool is_read_only;
    bool needs_login;         /* the node's Kafka clients do */
    atomic_bool is_abandoned; /* its client has gone, its login has ended, or the node stops */
    /* Whether other requests wait for a thread or for memory. */
    bool (*is_crowded)(const struct http_api_call *call);

    /* Raises the request's reservation of memory, to at most max_memory_bytes. It may wait, and is
     * false if other requests hold the memory for too long. */
    bool (*reserve)(struct http_api_call *call, size_t bytes);
    size_t max_memory_bytes;

    /* Gives the reservation back, after the request has freed its memory. */
    void (*release)(struct http_api_call *call);

    /* With `reads_bodies`: the announced length, and body_read. */
    int64_t body_length;
    struct buffer input; /* for what it has read; a GET that runs again still has it */
    enum body_result (*read_body)(struct http_api_call *call, struct buffer *body, size_t max_bytes,
                                  int wait_ms);
    /* Whether others wait for the connection, the thread or the memory that the request holds. */
    bool (*is_in_the_way)(const struct http_api_call *call);
    /* Sends `response` and empties it, with status 200. Then waits up to `wait_ms` without progress
     * while the client has too much to read. False if it does not read on. With another status at
     * the end, the connection closes before the response is complete. */
    bool (*flush)(struct http_api_call *call, int wait_ms);

    /* Before a long wait: unless it has reserved memory, the request stops counting against the
     * limit on threads. All that it reserves later is shared with the other requests. */
    void (*step_aside)(struct http_api_call *call);

    /* Whether a response of that size fits beside those that other clients have not read yet. */
    bool (*has_room)(const struct http_api_call *call, size_t bytes);

    /* Whether this node's ACLs allow the operation; a denial is audited under `route`. The null
     * name stands for any resource of the type, or the cluster. A null route audits nothing. */
    bool (*authorize)(const struct http_api_call *call, const char *route,
                      enum acl_operation operation, enum acl_resource resource, struct view name);

    /* Whether a login still holds. For any thread, also after the call. */
    bool (*holds_login)(const struct broker *broker, struct view user, struct login_term *term);

    /* Whether it is that SCRAM user's password. A wrong one is audited and delayed as a login. */
    bool (*has_password)(const struct http_api_call *call, int mechanism, const char *user,
                         const char *password);

    /* Audits a change that is not a Kafka request of the principal. `response` may be null. */
    void (*audit)(const struct http_api_call *call, const char *route, const char *response,
                  int kafka_error);

    /* A call to another service from this one's thread, with its principal and its reservation. The
     * caller sets the service, the method, the path, the query and the body. */
    struct http_api_call (*derive)(struct http_api_call *call);
    struct http_api_call *outer; /* of such a call; else null */

    /* Looks up a key of a resource type, numbered as in DescribeConfigs. */
    struct setting_info (*describe_setting)(int resource_type, const char *key);

    /* The way into the cluster: the brokers' addresses on one listener. */
    const char *host; /* of this node */
    int32_t port;
    int32_t node_id;
    struct uuid incarnation; /* proves to other nodes that the caller is this one */
    /* A new non-blocking socket to this node, whose requests run as the principal; or -1. */
    int (*connect_local)(const struct http_api_call *call);
    /* The same for any thread and principal, also after the call, until the service is closed. */
    int (*connect_user)(struct http_gateway *gateway, const struct principal *principal);
    struct http_gateway *gateway;
    const struct broker *broker;
    const struct dial_security *dial; /* to other nodes, as this node; null: PLAINTEXT */
    int interrupt_fd;                 /* readable when the node stops */
    void *session; /* the connections of an earlier call by this user from this host, or null */
    struct producer_identity producer; /* that an earlier POST has left, if any */
    int muted_s; /* above 0: the user has exceeded a quota, so the request gets status 429 */

    /* The service's state, and a socket with the node's own rights for the registry's topic. */
    void *service;
    int (*connect_as_service)(const struct http_api_call *call);

    /* The response. */
    int status;
    const char *content_type;
    const char *allow; /* for status 405; static */
    struct http_page page;
    struct buffer response;
    int32_t delay_ms; /* a quota's throttle time */
    bool is_final;    /* this GET has had an effect, so its response is sent even without room */
};

/* A broker's settings for its services. */
struct service_settings {
    /* Where it finds schemas. All but the topic may be null. */
    struct view topic;
    struct view urls; /* of another registry */
    struct view login;
    struct view token;
    struct http_tls tls; /* its memory outlives the service */

    /* For the REST Proxy. */
    struct view proxy_properties; /* may be null */
    struct service_memory *memory;
    void *registry;
};

enum { FIGURES_SCHEMA_TYPES = 3 }; /* Avro, JSON Schema, Protobuf */

/* For the Schema Registry's metrics. */
struct registry_figures {
    struct histogram durations; /* of all requests */
    uint64_t failures;
    bool has_catalog; /* it has read its topic, so the rest is valid */
    uint64_t subjects;
    uint64_t versions[FIGURES_SCHEMA_TYPES];
    uint64_t deleted_versions[FIGURES_SCHEMA_TYPES]; /* softly; a part of those */
};

enum http_shortcut {
    SHORTCUT_NONE,  /* the call needs a thread */
    SHORTCUT_LATER, /* likewise, but that thread's work also serves the others of its kind */
    SHORTCUT_TAKEN, /* it has its response */
};

struct http_api {
    /* Sets the response, and leaves a session in the call. */
    void (*handle)(struct http_api_call *call);
    /* Does not block. */
    void (*free_session)(void *session);
    /* Handles a call that is cheap and needs no waiting, on the HTTP thread. May be null. */
    enum http_shortcut (*try_shortcut)(struct http_api_call *call);
    /* Make and free the state that all calls share; null if there is none. `open` does not
     * block, and returns null after it has logged an invalid setting. */
    void *(*open)(const struct service_settings *settings);
    void (*close)(void *service);
    /* Does not block. Null in other services than the registry. */
    struct registry_figures (*sample)(void *service);
    /* The idle time of its port's connections, or 0 for the default. May be null. */
    int32_t (*idle_ms)(const void *service);
    bool reads_bodies; /* by itself, of any length. It must be the only service of its port */
};

struct http_services {
    const struct http_api *apis[HTTP_SERVICE_NONE];
    enum redpanda_admin redpanda;
};

#endif
