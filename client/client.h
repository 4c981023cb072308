/* A synchronous Kafka client: routes requests to brokers, and retries them until a deadline.
 *
 * A function that returns false or null leaves the reason in client_failure(). Deadlines are
 * clock_monotonic_ms() values. For pipelining, take a channel from client_connect() and use
 * client/channel.h. */
#ifndef OTTLA_CLIENT_CLIENT_H
#define OTTLA_CLIENT_CLIENT_H

#include "client/channel.h"

struct client;

enum target_kind {
    TARGET_ANY,         /* a bootstrap server, else any known broker */
    TARGET_NODE,        /* .id */
    TARGET_CONTROLLER,  /* the active controller, or a broker that forwards to it */
    TARGET_LEADER,      /* of partition .id of topic .name */
    TARGET_COORDINATOR, /* of consumer group .name */
    TARGET_TRANSACTION, /* the coordinator of transactional id .name */
};

struct target {
    enum target_kind kind;
    const char *name;
    int32_t id;
};

#define TO_ANY ((struct target){TARGET_ANY, NULL, 0})
#define TO_NODE(id) ((struct target){TARGET_NODE, NULL, (id)})
#define TO_CONTROLLER ((struct target){TARGET_CONTROLLER, NULL, 0})
#define TO_LEADER(topic, partition) ((struct target){TARGET_LEADER, (topic), (partition)})
#define TO_COORDINATOR(group) ((struct target){TARGET_COORDINATOR, (group), 0})
#define TO_TRANSACTION(id) ((struct target){TARGET_TRANSACTION, (id), 0})

struct call {
    struct target target;
    struct channel_request request;
    void *response;      /* the generated response struct */
    struct arena *arena; /* for the response's contents */
    int32_t wait_ms;     /* how long the broker may hold the request; added to the timeouts */
};

/* The state of a retry loop. */
struct retry {
    uint64_t deadline;
    int32_t backoff_ms;
};

/* Copies the configuration, whose strings must outlive the client. Connects on first use. */
struct client *client_new(const struct client_config *config);
void client_free(struct client *client);

/* Prepares the client for unrelated work: it keeps only its connections, except those that the
 * broker has closed or whose login expires. */
void client_reset(struct client *client);

/* Closes all connections. Later requests open new ones. */
void client_disconnect(struct client *client);

/* channel_trim for all channels. Returns the memory that the client still has. */
size_t client_trim(struct client *client);

/* The longest throttle time of a response to a call, since client_new or client_reset. */
int32_t client_throttle_ms(const struct client *client);

/* Counts the throttle time of a pipelined response for that. */
void client_note_throttle(struct client *client, int32_t throttle_ms);

/* The client's configuration. Changes apply to later calls. */
struct client_config *client_settings(struct client *client);

/* The most recent failure. The message is valid until the next call on the client. */
struct failure client_failure(const struct client *client);

/* Storage of that failure, for failure_set(). */
struct last_failure *client_last_failure(struct client *client);

/* True for KAFKA_NONE; otherwise stores the code and the message (or the default one). */
bool client_check(struct client *client, int code, struct view message);

/* The same for the outcome of one item. */
bool client_check_failure(struct client *client, struct failure failure);

/* The most recent failure, with its message in the arena. */
struct failure client_copy_failure(const struct client *client, struct arena *arena);

/* The first error code in a decoded struct, at any depth, after which client_call retries. */
int client_routing_error(enum target_kind kind, const struct message_struct *shape,
                         const uint8_t *message);

/* Fails unless a response has a result for each item of its request. */
bool client_check_results(struct client *client, int32_t count, int32_t expected);

/* Sends the request and waits for the response, for up to default.api.timeout.ms. Retries after
 * network errors, and when an error code anywhere in the response shows that the target has moved
 * or is loading. The caller checks all other error codes. */
MUST_USE bool client_call(struct client *client, const struct call *call);

/* client_call for the highest common version, without a wait on the broker. */
MUST_USE bool client_request(struct client *client, struct target target, enum api_key api,
                             const void *request, struct arena *arena, void *response);

/* One attempt of client_call. After a failure the target is looked up again. */
MUST_USE bool client_call_once(struct client *client, const struct call *call, uint64_t deadline);

/* Starts a retry loop that lasts default.api.timeout.ms. */
struct retry client_retry_start(const struct client *client);

/* Sleeps for the backoff after a failed attempt. False when client_failure() is not retriable, or
 * at the deadline, which turns it into KAFKA_REQUEST_TIMED_OUT. Connection failures are reported on
 * stderr at once, and then at most every five seconds. */
MUST_USE bool client_backoff(struct client *client, struct retry *retry);

/* One attempt to get an open channel to the target. Each (address, lane) has its own channel, which
 * lives as long as the client. Calls use lane 0; pipelined requests need another lane. */
struct channel *client_connect(struct client *client, struct target target, int lane,
                               uint64_t deadline);

/* Drops the cached location of the target, after an error that says it has moved. */
void client_forget(struct client *client, struct target target);

#endif
