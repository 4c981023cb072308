/* Requests in flight to several brokers at once, on a connection for each. The producer and the
 * fetcher send through it. Every request that was sent ends exactly once, in pipeline_receive. */
#ifndef OTTLA_CLIENT_RECORDS_PIPELINE_H
#define OTTLA_CLIENT_RECORDS_PIPELINE_H

#include "client/metadata.h"

struct pipeline_node {
    int32_t id;
    struct channel *channel; /* null before the first connection */
    uint64_t retry_ms;       /* no connection is attempted before this time */
    int first;
    int in_flight;
    struct {
        void *context;
        uint64_t deadline;
    } pending[CHANNEL_MAX_IN_FLIGHT];
};

/* Starts zeroed, with the client set. */
struct pipeline {
    struct client *client;
    struct pipeline_node **nodes;
    int32_t node_count;
    struct pipeline_node *responder; /* of the last response */
    uint64_t next_warning_ms;
};

enum pipeline_event {
    PIPELINE_NOTHING,
    PIPELINE_RESPONSE,
    PIPELINE_LOST, /* the connection failed or timed out; see client_failure() */
};

/* The state for a broker; it lives as long as the pipeline. */
struct pipeline_node *pipeline_node(struct pipeline *pipeline, int32_t id);

/* Whether requests can be sent to the broker; connects if necessary. `*has_failed` is set if an
 * attempt was made and failed. Before a login is renewed, the requests in flight must end. */
bool pipeline_connect(struct pipeline *pipeline, struct pipeline_node *node, bool *has_failed);

/* Sends a request that the broker may hold for `wait_ms`. If it has no response, it is over. */
MUST_USE bool pipeline_send(struct pipeline *pipeline, struct pipeline_node *node,
                            const struct channel_request *request, int32_t wait_ms, void *context);

/* Ends one request without blocking, and gives its context. */
enum pipeline_event pipeline_receive(struct pipeline *pipeline, struct arena *arena, void *response,
                                     void **context);

/* Leaves the throttle time of the last response to the caller, in client_throttle_ms. If it is
 * long, the muted connection is replaced, so that the caller's work is not left half done. */
void pipeline_defer_throttle(struct pipeline *pipeline, int32_t throttle_ms);

/* Waits for network events, for `fd` (or -1) to be readable, or for the deadline. False on an
 * interrupt. `is_readable` may be null. */
MUST_USE bool pipeline_wait(struct pipeline *pipeline, int fd, uint64_t deadline,
                            bool *is_readable);

/* Whether all requests have been written to their sockets. */
bool pipeline_is_written(const struct pipeline *pipeline);

/* Closes the connections with requests in flight, which then end as lost. */
void pipeline_abandon(struct pipeline *pipeline);

/* Whether client_failure() is retriable. A network failure is reported on stderr, at most every
 * five seconds. */
bool pipeline_tolerates(struct pipeline *pipeline);

/* Releases the nodes. The contexts of requests in flight are the caller's to release. */
void pipeline_free(struct pipeline *pipeline);

#endif
