/* Request and response frames on a non-blocking socket. The input buffer grows only as bytes
 * arrive, so a wrong length prefix allocates nothing. */
#include "client/channel.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/version.h"
#include "client/login.h"
#include "client/origin.h"
#include "io/clock.h"
#include "messages/header.h"
#include "messages/peer_controller.h"
#include "protocol/codec.h"

enum { LENGTH_BYTES = 4, READ_BYTES = 256 * 1024, API_VERSIONS_VERSION = 4 };

void channel_init(struct channel *channel, const struct client_config *config)
{
    assert(config != NULL);
    *channel = (struct channel){.config = config, .socket.fd = -1, .address.host = ""};
    array_arena_init(&channel->arena);
    failure_set(&channel->failure, KAFKA_NETWORK_EXCEPTION, "Not connected");
}

void channel_close(struct channel *channel)
{
    client_socket_close(&channel->socket);
    buffer_free(&channel->output);
    buffer_free(&channel->input);
    channel->output_sent = 0;
    channel->input_taken = 0;
    channel->in_flight = 0;
    channel->login_due_ms = 0;
    channel->has_served = false;
}

void channel_free(struct channel *channel)
{
    channel_close(channel);
    arena_free(&channel->arena);
}

bool channel_is_open(const struct channel *channel)
{
    return channel->socket.fd >= 0;
}

static bool fail(struct channel *channel, int code, const char *reason)
{
    assert(code != KAFKA_NONE);
    channel_close(channel);
    return failure_set(&channel->failure, code, "Connection to %s:%d failed: %s",
                       channel->address.host, channel->address.port, reason);
}

bool channel_has_input(const struct channel *channel)
{
    return channel->input_taken < channel->input.length;
}

void channel_trim(struct channel *channel)
{
    if (channel_has_input(channel) || channel_unsent_bytes(channel) > 0) {
        fail(channel, KAFKA_NETWORK_EXCEPTION, "its buffers were released");
    }
    buffer_free(&channel->output);
    buffer_free(&channel->input);
    channel->output_sent = 0;
    channel->input_taken = 0;
}

/* The version that channel_send would use; -1 when there is no common one. */
static int16_t channel_version(const struct channel *channel, const struct channel_request *request)
{
    const struct api *api = api_find(request->api);
    assert(api != NULL);
    if (api_is_private(api->key)) {
        /* Not advertised, and Kafka would log an error. */
        enum { GAPS_LEVEL = 11 };
        const struct cluster_origin origin = cluster_origin_of(&channel->versions);
        bool is_of_gaps = api->key == API_DESCRIBE_GAPS || api->key == API_REPLAY_SHARE_RECORDS;
        bool is_known = api_is_for_peers(api->key) ||
                        (origin.is_ottla && (!is_of_gaps || origin.max_level >= GAPS_LEVEL));
        return (int16_t)(is_known ? api->first_version : -1);
    }
    EACH_FIELD(range, channel->versions.api_keys) {
        if (range->api_key != api->key) {
            continue;
        }
        int16_t version = api->last_version;
        version = range->max_version < version ? range->max_version : version;
        if (request->max_version > 0 && request->max_version < version) {
            version = request->max_version;
        }
        bool is_usable = version >= range->min_version && version >= api->first_version &&
                         version >= request->min_version;
        return is_usable ? version : -1;
    }
    return -1;
}

size_t channel_unsent_bytes(const struct channel *channel)
{
    assert(channel->output_sent <= channel->output.length);
    return channel->output.length - channel->output_sent;
}

/* Drops the consumed prefix of a buffer once it is at least as long as the rest. */
static void compact(struct buffer *buffer, size_t *consumed)
{
    assert(*consumed <= buffer->length);
    size_t rest = buffer->length - *consumed;
    if (*consumed > 0 && *consumed >= rest) {
        memmove(buffer->data, buffer->data + *consumed, rest);
        buffer->length = rest;
        *consumed = 0;
    }
}

static bool write_output(struct channel *channel)
{
    assert(channel_unsent_bytes(channel) > 0);
    ssize_t written =
        client_socket_write(&channel->socket, channel->output.data + channel->output_sent,
                            channel_unsent_bytes(channel), &channel->failure);
    if (written < 0) {
        return fail(channel, channel->failure.code, channel->failure.message);
    }
    channel->output_sent += (size_t)written;
    compact(&channel->output, &channel->output_sent);
    return true;
}

static bool send_version(struct channel *channel, const struct channel_request *request,
                         int16_t version)
{
    assert(channel->in_flight < CHANNEL_MAX_IN_FLIGHT);
    const struct api *api = api_find(request->api);
    const struct request_header header = {
        .request_api_key = api->key,
        .request_api_version = version,
        .correlation_id = channel->next_correlation_id,
        .client_id = view_text(channel->config->client_id),
    };
    struct buffer *output = &channel->output;
    size_t start = output->length;
    buffer_append_be32(output, 0);
    enum status status = message_encode_to(
        &request_header_type, api_request_header_version(api, version), &header, output);
    assert(status == STATUS_OK);
    /* PeerActAs has a later body behind a header of version 0 (peer-controller.schema). */
    if (api->key == API_PEER_ACT_AS) {
        version = ((const struct peer_act_as_request *)request->body)->groups.length > 0 ? 1 : 0;
    }
    status = message_encode_to(api->request, version, request->body, output);
    version = header.request_api_version;
    if (status != STATUS_OK) {
        output->length = start;
        return status == STATUS_UNSUPPORTED
                   ? failure_set(&channel->failure, KAFKA_UNSUPPORTED_VERSION,
                                 "The node supports %s only up to version %d, which cannot express "
                                 "this request.",
                                 api->name, version)
                   : failure_set(&channel->failure, FAILURE_ARGUMENT,
                                 "A name or value is longer than 32767 bytes.");
    }
    store_be32(output->data + start, (uint32_t)(output->length - start - LENGTH_BYTES));
    if (!request->has_no_response) {
        int slot = (channel->first_pending + channel->in_flight++) % CHANNEL_MAX_IN_FLIGHT;
        channel->pending[slot] = (struct channel_pending){header.correlation_id, api->key, version};
    }
    channel->next_correlation_id =
        header.correlation_id == INT32_MAX ? 0 : header.correlation_id + 1;
    return write_output(channel);
}

/* After PeerActAs a connection has another principal, so it cannot log in again. */
static bool renew_login(struct channel *channel)
{
    uint64_t deadline = clock_monotonic_ms() + (uint64_t)channel->config->request_timeout_ms;
    if (channel->config->proxy == NULL) {
        return login_run(channel, deadline);
    }
    channel_close(channel);
    return channel_connect(channel, (struct addresses){&channel->address, 1}, deadline);
}

bool channel_send(struct channel *channel, const struct channel_request *request)
{
    if (!channel_is_open(channel)) {
        return false;
    }
    if (channel->in_flight == 0 && login_is_due(channel) && !renew_login(channel)) {
        return false;
    }
    int16_t version = channel_version(channel, request);
    if (version < 0) {
        return failure_set(&channel->failure, KAFKA_UNSUPPORTED_VERSION,
                           "The node at %s:%d does not support %s%s", channel->address.host,
                           channel->address.port, api_find(request->api)->name,
                           request->min_version > 0 ? " in the required version" : "");
    }
    return send_version(channel, request, version);
}

/* The body of the next frame; the null view while it is incomplete. */
static struct view next_frame(const struct channel *channel)
{
    assert(channel->input_taken <= channel->input.length);
    size_t available = channel->input.length - channel->input_taken;
    if (available < LENGTH_BYTES) {
        return VIEW_NULL;
    }
    const uint8_t *start = channel->input.data + channel->input_taken;
    uint32_t length = load_be32(start);
    return length <= available - LENGTH_BYTES ? (struct view){start + LENGTH_BYTES, length}
                                              : VIEW_NULL;
}

/* Rejects a frame as soon as its first bytes show that it is not the expected response. */
static bool check_frame_start(struct channel *channel)
{
    size_t available = channel->input.length - channel->input_taken;
    if (available == 0) {
        return true;
    }
    const uint8_t *start = channel->input.data + channel->input_taken;
    if (available >= 2 && start[0] == 0x15 && start[1] == 0x03) {
        return fail(channel, FAILURE_PROTOCOL, "the listener expects TLS");
    }
    uint32_t expected = (uint32_t)channel->pending[channel->first_pending].correlation_id;
    if (channel->in_flight == 0 ||
        (available >= LENGTH_BYTES && load_be32(start) > CHANNEL_MAX_RESPONSE_BYTES) ||
        (available >= LENGTH_BYTES + sizeof expected &&
         load_be32(start + LENGTH_BYTES) != expected)) {
        return fail(channel, FAILURE_PROTOCOL, "the reply is not a Kafka response; check the port");
    }
    size_t max_bytes = channel->config->max_response_bytes;
    if (max_bytes > 0 && available >= LENGTH_BYTES && load_be32(start) > max_bytes) {
        return fail(channel, FAILURE_PROTOCOL, "a response is too large for the memory budget");
    }
    const struct client_proxy *proxy = channel->config->proxy;
    if (proxy != NULL && proxy->admit_response != NULL && available >= LENGTH_BYTES &&
        !proxy->admit_response(proxy->context, channel->pending[channel->first_pending].api,
                               load_be32(start), &channel->failure)) {
        channel_close(channel);
        return false;
    }
    return true;
}

/* A proxy's connections outlive the request whose memory their buffers were counted in. */
static void release_buffers(struct channel *channel)
{
    if (channel->input_taken == channel->input.length && channel->input.length > READ_BYTES) {
        buffer_free(&channel->input);
        channel->input_taken = 0;
    }
    if (channel->output.length == 0 && channel->output.capacity > READ_BYTES) {
        buffer_free(&channel->output);
    }
}

static bool read_input(struct channel *channel)
{
    compact(&channel->input, &channel->input_taken);
    uint8_t *space = buffer_extend(&channel->input, READ_BYTES);
    ssize_t count = client_socket_read(&channel->socket, space, READ_BYTES, &channel->failure);
    if (count < 0 && channel->config->sasl == NULL && !channel->has_served &&
        channel->versions.api_keys_count > 0 && channel->failure.code == KAFKA_NETWORK_EXCEPTION) {
        failure_set(&channel->failure, KAFKA_NETWORK_EXCEPTION,
                    "%s; if the listener requires SASL, set security.protocol",
                    channel->failure.message);
    }
    if (count < 0) {
        return fail(channel, channel->failure.code, channel->failure.message);
    }
    channel->input.length -= READ_BYTES - (size_t)count;
    return check_frame_start(channel);
}

bool channel_is_ready(const struct channel *channel)
{
    return !channel_is_open(channel) || next_frame(channel).data != NULL;
}

/* Handles poll events. Returns whether channel_wait has something to report. */
static bool transfer(struct channel *channel, short events)
{
    assert(events != 0);
    if ((events & ~POLLOUT) != 0 && (!read_input(channel) || channel_is_ready(channel))) {
        return true;
    }
    if ((events & POLLOUT) != 0) {
        return !write_output(channel) || channel_unsent_bytes(channel) == 0;
    }
    return false;
}

static bool wait_once(struct channel *const *channels, int count, struct pollfd *fds, int fd_count,
                      uint64_t deadline, bool *has_event)
{
    struct last_failure failure = {0};
    int interrupt_fd = -1;
    bool has_input = false;
    for (int i = 0; i < count; i++) {
        struct channel *channel = channels[i];
        fds[i] = (struct pollfd){.fd = -1};
        if (channel == NULL || !channel_is_open(channel)) {
            continue;
        }
        /* No read behind a complete response: an end of stream would discard it. */
        bool is_ready = channel_is_ready(channel);
        *has_event = *has_event || is_ready;
        interrupt_fd = channel->config->interrupt_fd;
        if (!is_ready) {
            has_input |= client_socket_has_input(&channel->socket);
            fds[i].fd = channel->socket.fd;
            fds[i].events = POLLIN | (channel_unsent_bytes(channel) > 0 ? POLLOUT : 0);
        }
    }
    bool is_polled = client_socket_poll(fds, fd_count, *has_event || has_input ? 0 : deadline,
                                        interrupt_fd, &failure);
    is_polled |= has_input && failure.code == KAFKA_REQUEST_TIMED_OUT;
    for (int i = 0; i < fd_count && is_polled; i++) {
        struct channel *channel = i < count ? channels[i] : NULL;
        if (channel != NULL && fds[i].fd >= 0 && client_socket_has_input(&channel->socket)) {
            fds[i].revents |= POLLIN;
        }
        if (fds[i].revents != 0 && (channel == NULL || transfer(channel, fds[i].revents))) {
            *has_event = true;
        }
    }
    return is_polled;
}

bool channel_wait(struct channel *const *channels, int count, struct pollfd *others,
                  int other_count, uint64_t deadline)
{
    assert(count >= 0 && other_count >= 0);
    struct pollfd *fds = memory_new_zero((size_t)count + (size_t)other_count + 1, sizeof *fds);
    for (int i = 0; i < other_count; i++) {
        fds[count + i] = (struct pollfd){.fd = others[i].fd, .events = others[i].events};
    }
    bool has_event = false;
    while (wait_once(channels, count, fds, count + other_count, deadline, &has_event) &&
           !has_event && clock_monotonic_ms() <= deadline) {
    }
    for (int i = 0; i < other_count; i++) {
        others[i].revents = fds[count + i].revents;
    }
    free(fds);
    return has_event;
}

static enum status decode(struct channel_pending pending, struct view frame, struct arena *arena,
                          void *response)
{
    const struct api *api = api_find(pending.api);
    struct response_header header;
    enum status status =
        message_decode(&response_header_type, api_response_header_version(api, pending.version),
                       &frame, arena, &header);
    if (status != STATUS_OK) {
        return status;
    }
    /* A broker rejects an ApiVersions version with a response of version 0 (KIP-511). */
    if (pending.api == API_API_VERSIONS && frame.length >= 2 &&
        load_be16(frame.data) == KAFKA_UNSUPPORTED_VERSION) {
        pending.version = 0;
    }
    return message_decode(api->response, pending.version, &frame, arena, response);
}

bool channel_receive(struct channel *channel, uint64_t deadline, struct arena *arena,
                     void *response)
{
    return channel_receive_into(channel, deadline, NULL, arena, response);
}

static void exchange_input(struct channel *channel, struct buffer *storage)
{
    struct buffer full = channel->input;
    assert(channel->in_flight == 0 && channel->input_taken == full.length);
    channel->input = *storage;
    channel->input.length = channel->input_taken = 0;
    *storage = full;
}

bool channel_receive_into(struct channel *channel, uint64_t deadline, struct buffer *storage,
                          struct arena *arena, void *response)
{
    assert(storage == NULL || channel->in_flight <= 1);
    assert(channel->in_flight > 0 || !channel_is_open(channel));
    while (!channel_is_ready(channel)) {
        if (!channel_wait(&channel, 1, NULL, 0, deadline)) {
            return clock_monotonic_ms() < deadline
                       ? fail(channel, FAILURE_INTERRUPTED, "interrupted")
                       : fail(channel, KAFKA_REQUEST_TIMED_OUT, "no response in time");
        }
    }
    if (!channel_is_open(channel)) {
        return false;
    }
    struct view frame = next_frame(channel);
    struct channel_pending pending = channel->pending[channel->first_pending];
    struct view copy = storage != NULL ? frame : arena_copy(arena, frame);
    channel->input_taken += LENGTH_BYTES + frame.length;
    channel->first_pending = (channel->first_pending + 1) % CHANNEL_MAX_IN_FLIGHT;
    channel->in_flight--;
    channel->has_served |= pending.api != API_API_VERSIONS;
    if (storage != NULL && channel->input_taken == channel->input.length) {
        exchange_input(channel, storage);
    }
    if (channel->config->proxy != NULL) {
        release_buffers(channel);
    }
    if (copy.data == NULL || decode(pending, copy, arena, response) != STATUS_OK) {
        return fail(channel, FAILURE_PROTOCOL, "malformed response");
    }
    return check_frame_start(channel);
}

static bool exchange_versions(struct channel *channel, int16_t version, uint64_t deadline)
{
    assert(channel->in_flight == 0);
    struct api_versions_request body = api_versions_request_default;
    body.client_software_name = VIEW_LITERAL("ottla");
    body.client_software_version = VIEW_LITERAL(OTTLA_VERSION);
    const struct channel_request request = {.api = API_API_VERSIONS, .body = &body};
    return send_version(channel, &request, version) &&
           channel_receive(channel, deadline, &channel->arena, &channel->versions);
}

static bool negotiate(struct channel *channel, uint64_t deadline)
{
    if (!exchange_versions(channel, API_VERSIONS_VERSION, deadline)) {
        return false;
    }
    if (channel->versions.error_code == KAFKA_UNSUPPORTED_VERSION) {
        const struct channel_request older = {.api = API_API_VERSIONS,
                                              .max_version = API_VERSIONS_VERSION - 1};
        int16_t version = channel_version(channel, &older);
        if (!exchange_versions(channel, version > 0 ? version : 0, deadline)) {
            return false;
        }
    }
    int code = channel->versions.error_code;
    return code == KAFKA_NONE || fail(channel, code, failure_default_message(code));
}

static bool act_as(struct channel *channel, uint64_t deadline)
{
    const struct client_proxy *proxy = channel->config->proxy;
    const struct peer_act_as_request body = {proxy->user, proxy->address, proxy->incarnation,
                                             proxy->groups};
    struct peer_act_as_response response = {KAFKA_UNKNOWN_SERVER_ERROR};
    if (send_version(channel, &(struct channel_request){API_PEER_ACT_AS, &body}, 0) &&
        channel_receive(channel, deadline, &channel->arena, &response) &&
        response.error_code == KAFKA_NONE) {
        return true;
    }
    /* The connection has the node's own rights, so it must not stay open. */
    bool is_interrupted = channel->failure.code == FAILURE_INTERRUPTED;
    return fail(channel, is_interrupted ? FAILURE_INTERRUPTED : KAFKA_NETWORK_EXCEPTION,
                "PeerActAs failed");
}

static bool is_in_broker(const struct client_proxy *proxy)
{
    return proxy != NULL && proxy->connect_local != NULL;
}

/* The position of the proxy's own broker among the addresses, or -1. */
static int32_t find_self(const struct client_proxy *proxy, struct addresses addresses)
{
    for (int32_t i = 0; is_in_broker(proxy) && i < addresses.count; i++) {
        if (addresses.items[i].port == proxy->self.port &&
            strcmp(addresses.items[i].host, proxy->self.host) == 0) {
            return i;
        }
    }
    return -1;
}

static bool shake_hands(struct channel *channel, uint64_t deadline)
{
    const struct client_config *config = channel->config;
    if (config->tls != NULL &&
        !client_socket_secure(&channel->socket, config->tls, &channel->address, deadline,
                              config->interrupt_fd, &channel->failure)) {
        return false;
    }
    /* PeerActAs goes as early as it can, because it lifts the limits on connections. */
    return (config->sasl == NULL ||
            (negotiate(channel, deadline) && login_run(channel, deadline))) &&
           (!is_in_broker(config->proxy) || act_as(channel, deadline)) &&
           (config->sasl != NULL || negotiate(channel, deadline));
}

bool channel_connect(struct channel *channel, struct addresses addresses, uint64_t deadline)
{
    const struct client_config *config = channel->config;
    int32_t chosen = config->tunnel != NULL ? 0 : find_self(config->proxy, addresses);
    bool is_local = chosen >= 0;
    assert(!channel_is_open(channel));
    if (is_local) {
        channel->socket.fd = config->tunnel != NULL
                                 ? config->connect_tunnel(config->tunnel)
                                 : config->proxy->connect_local(config->proxy->context);
        if (!channel_is_open(channel)) {
            return failure_set(&channel->failure, KAFKA_NETWORK_EXCEPTION,
                               "The broker has no file descriptor left");
        }
    } else if (!client_socket_connect(&channel->socket, addresses, deadline, config->interrupt_fd,
                                      &chosen, &channel->failure)) {
        return false;
    }
    /* The address may be this channel's own, so it is copied before the old arena is freed. */
    struct arena previous = channel->arena;
    struct address address = addresses.items[chosen];
    array_arena_init(&channel->arena);
    channel->address =
        (struct address){text_of(&channel->arena, view_text(address.host)), address.port};
    channel->versions = api_versions_response_default;
    arena_free(&previous);
    if (is_local) {
        return negotiate(channel, deadline);
    }
    bool is_open = shake_hands(channel, deadline);
    if (!is_open) {
        resolver_demote(channel->address.host, channel->socket.peer);
    }
    return is_open;
}
