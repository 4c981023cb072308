/* One connection to a broker: framing, version negotiation and pipelining. Responses arrive in the
 * order of the requests. A network or protocol failure closes the channel and drops its requests
 * in flight; the struct stays valid and can be connected again. */
#ifndef OTTLA_CLIENT_CHANNEL_H
#define OTTLA_CLIENT_CHANNEL_H

#include "base/buffer.h"
#include "client/socket.h"
#include "messages/api_versions.h"
#include "protocol/api_table.h"

enum {
    CHANNEL_MAX_IN_FLIGHT = 64,
    CHANNEL_MAX_RESPONSE_BYTES = 512 * 1024 * 1024,
};

struct channel_request {
    enum api_key api;
    const void *body;     /* the generated request struct */
    int16_t min_version;  /* the highest common version within these bounds is used */
    int16_t max_version;  /* 0: no bound */
    bool has_no_response; /* Produce with acks=0 */
};

struct channel_pending {
    int32_t correlation_id;
    int16_t api;
    int16_t version;
};

/* Callers may read the first four members. */
struct channel {
    struct address address;                /* of the most recent connection */
    struct api_versions_response versions; /* of the broker, while the channel is open */
    struct last_failure failure;           /* the reason of the last `false` */
    int in_flight;                         /* requests whose responses were not yet received */
    const struct client_config *config;
    struct client_socket socket;
    struct arena arena; /* address and versions */
    struct buffer output;
    size_t output_sent;
    struct buffer input;
    size_t input_taken;
    struct channel_pending pending[CHANNEL_MAX_IN_FLIGHT];
    int first_pending;
    int32_t next_correlation_id;
    uint64_t login_due_ms; /* 0: the session does not expire */
    bool has_served;       /* a request other than ApiVersions got a response */
};

/* Starts a closed channel; the configuration must outlive it. channel_free releases it. */
void channel_init(struct channel *channel, const struct client_config *config);
void channel_free(struct channel *channel);

/* Connects to one of the addresses, exchanges ApiVersions and logs in. If a server accepts the
 * connection and then fails, the next call tries the other addresses of its name first. */
MUST_USE bool channel_connect(struct channel *channel, struct addresses addresses,
                              uint64_t deadline);

/* Closes the connection and drops the requests in flight. */
void channel_close(struct channel *channel);

/* Whether bytes of a response have been read and not yet received. */
bool channel_has_input(const struct channel *channel);

/* Releases the buffers. If they hold a part of a request or a response, that closes the channel. */
void channel_trim(struct channel *channel);

/* Whether the channel is connected. */
bool channel_is_open(const struct channel *channel);

/* Encodes the request and writes as much as the socket takes; it blocks only to renew a login.
 * channel_wait and channel_receive write the rest. Needs in_flight < CHANNEL_MAX_IN_FLIGHT. The
 * channel stays open after KAFKA_UNSUPPORTED_VERSION and FAILURE_ARGUMENT. */
MUST_USE bool channel_send(struct channel *channel, const struct channel_request *request);

/* The bytes of requests that are not yet written, for backpressure. */
size_t channel_unsent_bytes(const struct channel *channel);

/* Whether channel_receive would return at once: a response is complete, or the channel closed. */
bool channel_is_ready(const struct channel *channel);

/* Waits for the response to the oldest request and decodes it into `response`, the generated
 * struct. Its strings and records are in the arena. A missed deadline closes the channel. */
MUST_USE bool channel_receive(struct channel *channel, uint64_t deadline, struct arena *arena,
                              void *response);

/* channel_receive without a copy, for the only request in flight. Strings and records point into
 * `storage`, which is exchanged with the channel's input buffer. */
MUST_USE bool channel_receive_into(struct channel *channel, uint64_t deadline,
                                   struct buffer *storage, struct arena *arena, void *response);

/* Reads and writes on all open channels until one has a complete response, closes or finishes
 * writing, or until one of the caller's descriptors has an event (in its revents). Null and closed
 * channels are skipped. False at the deadline and when the channels' interrupt_fd is readable. */
bool channel_wait(struct channel *const *channels, int count, struct pollfd *others,
                  int other_count, uint64_t deadline);

#endif
