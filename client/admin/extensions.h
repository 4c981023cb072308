/* Ottla's own requests (protocol/schemas/extensions.schema). To other brokers they are not sent,
 * and fail with UNSUPPORTED_VERSION. */
#ifndef OTTLA_CLIENT_ADMIN_EXTENSIONS_H
#define OTTLA_CLIENT_ADMIN_EXTENSIONS_H

#include "client/admin/partitions.h"
#include "messages/extensions.h"

struct broker_load {
    int32_t id;
    struct describe_load_response figures;
};

struct broker_loads {
    struct broker_load *items;
    int32_t count;
    bool is_complete; /* every registered broker responded */
};

struct delayed_topic {
    const char *name;
    int64_t waiting;
};

struct delayed_topics {
    struct delayed_topic *items;
    int32_t count;
    bool is_complete; /* every registered broker responded */
    bool is_in_doubt; /* one that is not fenced did not, or has not loaded all its partitions */
};

struct group_rebalance {
    int64_t time_ms;    /* -1: unknown */
    const char *reason; /* null: unknown */
};

/* A request to all brokers gives each ADMIN_BROKER_WAIT_MS, and all ADMIN_BROKERS_WAIT_MS. */
enum { ADMIN_BROKER_WAIT_MS = 2000, ADMIN_BROKERS_WAIT_MS = 8000 };

/* One attempt, which ends at `end` or after the broker's share of the time. */
MUST_USE bool admin_call_broker(struct client *client, const struct call *call, uint64_t end);

/* A call with retries. If the broker lacks the request, the message begins with `inability`. */
MUST_USE bool admin_call_extension(struct client *client, const struct call *call,
                                   const char *inability);

/* Whether the last failure means that the broker is not Ottla. */
bool admin_lacks_extension(const struct client *client);

/* The load of each broker that responds. */
MUST_USE bool admin_describe_load(struct client *client, struct arena *arena,
                                  struct broker_loads *loads);

/* The same with the optional sections of the request. */
MUST_USE bool admin_describe_load_with(struct client *client, struct arena *arena,
                                       const struct describe_load_request *request,
                                       struct broker_loads *loads);

/* The SCRAM users as which one of the brokers logs in to other nodes; none if that is unknown. */
struct strings admin_node_users(struct client *client, struct arena *arena);

/* The topics that have waiting delayed records, and that the client may describe. */
MUST_USE bool admin_list_delayed(struct client *client, struct arena *arena,
                                 struct delayed_topics *topics);

/* The start of the group's last rebalance, as far as its coordinator knows it. It is also
 * unknown if the coordinator is not Ottla. */
MUST_USE bool admin_describe_rebalance(struct client *client, struct arena *arena,
                                       const char *group, struct group_rebalance *rebalance);

/* The partitions without a leader, and what an unclean election would do to them. */
MUST_USE bool admin_describe_survivors(struct client *client, struct arena *arena,
                                       struct describe_survivors_response *response);

#endif
