/* The channel pool and the retry loop of the client. */
#include "client/client.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "client/state.h"
#include "io/clock.h"
#include "security/tls_context.h"

enum { WARNING_INTERVAL_MS = 5000, LANE_OF_ANY = -1, HELD_MS = 1000 };

struct client_channel {
    struct client_channel *next;
    char *host;
    int32_t port;
    int lane;
    struct channel channel;
};

struct client *client_new(const struct client_config *config)
{
    assert(config->bootstrap.count > 0);
    struct client *client = memory_new_zero(1, sizeof *client);
    client->config = *config;
    array_arena_init(&client->cluster_arena);
    array_arena_init(&client->coordinator_arena);
    return client;
}

void client_free(struct client *client)
{
    while (client->channels != NULL) {
        struct client_channel *entry = client->channels;
        client->channels = entry->next;
        channel_free(&entry->channel);
        free(entry->host);
        free(entry);
    }
    client_free_metadata(client);
    if (client->config.proxy == NULL) {
        tls_context_free(client->config.tls);
        sasl_provider_free(client->config.sasl);
    }
    free(client);
}

void client_reset(struct client *client)
{
    for (struct client_channel *entry = client->channels; entry != NULL; entry = entry->next) {
        struct channel *channel = &entry->channel;
        struct pollfd input = {channel->socket.fd, POLLIN};
        if (channel->in_flight > 0 || channel->login_due_ms != 0 || poll(&input, 1, 0) != 0) {
            channel_close(channel);
        }
    }
    client_free_metadata(client);
    client->cluster = (struct cluster_info){0};
    client->is_cluster_current = false;
    client->needs_real_controller = false;
    client->bootstrap_rotation = 0;
    client->coordinator_key = NULL;
    client->failure = (struct last_failure){0};
    client->throttle_ms = 0;
}

void client_disconnect(struct client *client)
{
    for (struct client_channel *entry = client->channels; entry != NULL; entry = entry->next) {
        channel_close(&entry->channel);
    }
}

size_t client_trim(struct client *client)
{
    size_t bytes = sizeof *client + client->cluster_arena.used_bytes;
    for (struct client_channel *entry = client->channels; entry != NULL; entry = entry->next) {
        channel_trim(&entry->channel);
        bytes += sizeof *entry + entry->channel.arena.used_bytes;
    }
    return bytes;
}

int32_t client_throttle_ms(const struct client *client)
{
    return client->throttle_ms;
}

void client_note_throttle(struct client *client, int32_t throttle_ms)
{
    client->throttle_ms = throttle_ms > client->throttle_ms ? throttle_ms : client->throttle_ms;
}

struct client_config *client_settings(struct client *client)
{
    return &client->config;
}

struct failure client_failure(const struct client *client)
{
    return (struct failure){client->failure.code, client->failure.message};
}

struct last_failure *client_last_failure(struct client *client)
{
    return &client->failure;
}

bool client_check(struct client *client, int code, struct view message)
{
    if (code == KAFKA_NONE) {
        return true;
    }
    message = message.length > 0 ? message : view_text(failure_default_message(code));
    return failure_set(&client->failure, code, "%.*s", (int)message.length,
                       (const char *)message.data);
}

bool client_check_failure(struct client *client, struct failure failure)
{
    return client_check(client, failure.code, view_text(failure.message));
}

struct failure client_copy_failure(const struct client *client, struct arena *arena)
{
    return failure_of(arena, client->failure.code, view_text(client->failure.message));
}

bool client_check_results(struct client *client, int32_t count, int32_t expected)
{
    return count == expected ||
           failure_set(&client->failure, FAILURE_PROTOCOL,
                       "The response has %d results instead of %d. See the broker's log.",
                       (int)count, (int)expected);
}

static struct channel *pooled_channel(struct client *client, struct address address, int lane)
{
    struct client_channel *entry = client->channels;
    while (entry != NULL && (entry->lane != lane || entry->port != address.port ||
                             strcmp(entry->host, address.host) != 0)) {
        entry = entry->next;
    }
    if (entry == NULL) {
        entry = memory_new(sizeof *entry);
        *entry = (struct client_channel){client->channels, memory_copy_text(address.host),
                                         address.port, lane};
        channel_init(&entry->channel, &client->config);
        client->channels = entry;
    }
    return &entry->channel;
}

static uint64_t earlier(uint64_t deadline, int64_t from_now_ms)
{
    assert(from_now_ms >= 0);
    uint64_t other = clock_monotonic_ms() + (uint64_t)from_now_ms;
    return other < deadline ? other : deadline;
}

static struct channel *open_channel(struct client *client, struct channel *channel,
                                    struct addresses addresses, uint64_t deadline)
{
    assert(addresses.count > 0);
    if (channel_is_open(channel) ||
        channel_connect(channel, addresses, earlier(deadline, client->config.connect_timeout_ms))) {
        return channel;
    }
    client->failure = channel->failure;
    return NULL;
}

static bool is_same_address(struct address one, struct address other)
{
    return one.port == other.port && strcmp(one.host, other.host) == 0;
}

static bool is_foreign(const struct client *client, const struct channel *channel)
{
    return !client->config.follows_switch &&
           cluster_origins_differ(client->named, cluster_origin_of(&channel->versions));
}

static struct channel *reject_foreign(struct client *client, struct channel *channel)
{
    channel_close(channel);
    failure_set(&client->failure, FAILURE_OTHER_CLUSTER,
                "The advertised address %s:%d leads to another cluster than the bootstrap address. "
                "Use a listener that advertises this cluster's own addresses.",
                channel->address.host, channel->address.port);
    return NULL;
}

/* The bootstrap servers come first, because they are known to be meant for this client. */
static struct channel *connect_any(struct client *client, uint64_t deadline)
{
    if (client->any == NULL) {
        client->any = pooled_channel(client, (struct address){"", 0}, LANE_OF_ANY);
    }
    if (channel_is_open(client->any)) {
        return client->any;
    }
    struct addresses bootstrap = client->config.bootstrap;
    int32_t count = bootstrap.count + client->cluster.nodes.count;
    struct addresses candidates = {memory_new_zero((size_t)count, sizeof(struct address)), count};
    for (int32_t i = 0; i < count; i++) {
        int32_t at = (client->bootstrap_rotation + i) % count;
        candidates.items[i] = at < bootstrap.count
                                  ? bootstrap.items[at]
                                  : client->cluster.nodes.items[at - bootstrap.count].address;
    }
    /* A server that accepts connections but does not respond must not be first again. */
    client->bootstrap_rotation = (client->bootstrap_rotation + 1) % count;
    struct channel *channel = open_channel(client, client->any, candidates, deadline);
    free(candidates.items);
    if (channel == NULL) {
        return NULL;
    }
    EACH(address, bootstrap) {
        if (is_same_address(*address, channel->address)) {
            client->named = cluster_origin_of(&channel->versions);
        }
    }
    return is_foreign(client, channel) ? reject_foreign(client, channel) : channel;
}

/* The bootstrap address may have been switched too, so it is asked again. */
static struct channel *confirm_cluster(struct client *client, struct channel *channel,
                                       uint64_t deadline)
{
    if (!is_foreign(client, channel)) {
        return channel;
    }
    channel_close(client->any);
    client->bootstrap_rotation = 0;
    if (connect_any(client, deadline) == NULL) {
        return NULL;
    }
    return is_foreign(client, channel) ? reject_foreign(client, channel) : channel;
}

struct channel *client_connect(struct client *client, struct target target, int lane,
                               uint64_t deadline)
{
    assert(lane >= 0);
    bool is_forwarded = target.kind == TARGET_CONTROLLER && !client->needs_real_controller &&
                        !client->config.bootstraps_controllers;
    struct address address;
    if (target.kind == TARGET_ANY || is_forwarded) {
        if (connect_any(client, deadline) == NULL) {
            return NULL;
        }
        address = client->any->address;
    } else if (!client_locate(client, target, deadline, &address)) {
        return NULL;
    }
    struct channel *any = client->any;
    if (lane == 0 && any != NULL && channel_is_open(any) &&
        is_same_address(any->address, address)) {
        return any;
    }
    struct channel *channel = open_channel(client, pooled_channel(client, address, lane),
                                           (struct addresses){&address, 1}, deadline);
    if (channel == NULL) {
        client_forget(client, target);
        if (client->failure.code == FAILURE_UNRESOLVED) {
            failure_set(&client->failure, KAFKA_NETWORK_EXCEPTION,
                        "%s (the address is from the broker's advertised.listeners)",
                        client->failure.message);
        }
        return NULL;
    }
    return confirm_cluster(client, channel, deadline);
}

static bool is_routing_error(enum target_kind kind, int code)
{
    switch (code) {
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_NOT_COORDINATOR:
    case KAFKA_UNSTABLE_OFFSET_COMMIT:
        return true;
    case KAFKA_NOT_CONTROLLER:
        return kind == TARGET_CONTROLLER;
    case KAFKA_NOT_LEADER_OR_FOLLOWER:
        return kind == TARGET_CONTROLLER || kind == TARGET_LEADER;
    default:
        return kind == TARGET_LEADER && kafka_error_is_retriable(code);
    }
}

int client_routing_error(enum target_kind kind, const struct message_struct *shape,
                         const uint8_t *message)
{
    assert(message != NULL);
    int code = KAFKA_NONE;
    for (int i = 0; i < shape->field_count && code == KAFKA_NONE; i++) {
        const struct message_field *field = &shape->fields[i];
        const uint8_t *value = message + field->offset;
        if (field->kind == FIELD_INT16 && strcmp(field->name, "errorCode") == 0) {
            code = *(const int16_t *)value;
            code = is_routing_error(kind, code) ? code : KAFKA_NONE;
        } else if (field->kind == FIELD_STRUCT && (field->flags & FIELD_ARRAY) != 0) {
            const uint8_t *elements = *(const uint8_t *const *)value;
            int32_t count = *(const int32_t *)(value + sizeof elements);
            for (int32_t k = 0; k < count && code == KAFKA_NONE; k++) {
                code = client_routing_error(kind, field->structure,
                                            elements + (size_t)k * field->structure->size_bytes);
            }
        }
    }
    return code;
}

static void note_throttle(struct client *client, const struct message_struct *shape,
                          const uint8_t *message)
{
    for (int i = 0; i < shape->field_count; i++) {
        if (strcmp(shape->fields[i].name, "throttleTimeMs") == 0) {
            client_note_throttle(client, *(const int32_t *)(message + shape->fields[i].offset));
        }
    }
}

/* A broker that has held a request and then failed it may be cut off from the cluster. With a sole
 * bootstrap server, the rotation would lead to it twice more. */
static void ask_another_next(struct client *client)
{
    struct node_infos nodes = client->cluster.nodes;
    for (int32_t i = 0; i < nodes.count && client->config.bootstrap.count == 1; i++) {
        if (!is_same_address(nodes.items[i].address, client->any->address)) {
            client->bootstrap_rotation = 1 + i;
            return;
        }
    }
}

bool client_call_once(struct client *client, const struct call *call, uint64_t deadline)
{
    assert(call->response != NULL && call->arena != NULL && !call->request.has_no_response);
    struct channel *channel = client_connect(client, call->target, 0, deadline);
    if (channel == NULL) {
        return false;
    }
    assert(channel->in_flight == 0);
    deadline = earlier(deadline, (int64_t)client->config.request_timeout_ms + call->wait_ms);
    uint64_t sent_ms = clock_monotonic_ms();
    if (!channel_send(channel, &call->request) ||
        !channel_receive(channel, deadline, call->arena, call->response)) {
        client->failure = channel->failure;
        if (call->target.kind == TARGET_ANY && clock_monotonic_ms() >= sent_ms + HELD_MS) {
            ask_another_next(client);
        }
        client_forget(client, call->target);
        return false;
    }
    const struct message_struct *shape = api_find(call->request.api)->response->body;
    note_throttle(client, shape, call->response);
    int code = client_routing_error(call->target.kind, shape, call->response);
    if (code != KAFKA_NONE) {
        client->needs_real_controller |= code == KAFKA_NOT_CONTROLLER;
        client_forget(client, call->target);
    }
    return client_check(client, code, VIEW_NULL);
}

struct retry client_retry_start(const struct client *client)
{
    uint64_t end_ms = client->config.end_ms != 0 ? client->config.end_ms : UINT64_MAX;
    return (struct retry){earlier(end_ms, client->config.api_timeout_ms),
                          client->config.backoff_ms};
}

bool client_backoff(struct client *client, struct retry *retry)
{
    struct last_failure *failure = &client->failure;
    assert(failure->code != KAFKA_NONE);
    if (!kafka_error_is_retriable(failure->code)) {
        return false;
    }
    uint64_t now = clock_monotonic_ms();
    bool is_network =
        failure->code == KAFKA_NETWORK_EXCEPTION || failure->code == KAFKA_REQUEST_TIMED_OUT;
    if (is_network && client->config.proxy == NULL && !client->config.is_quiet &&
        now >= client->next_warning_ms && now < retry->deadline) {
        fprintf(stderr, "WARN %s. Retrying for up to %llu s.\n", failure->message,
                (unsigned long long)(retry->deadline - now + 999) / 1000);
        client->next_warning_ms = now + WARNING_INTERVAL_MS;
    }
    struct last_failure wait;
    struct pollfd interrupt;
    client_socket_poll(&interrupt, 0, earlier(retry->deadline, retry->backoff_ms),
                       client->config.interrupt_fd, &wait);
    if (wait.code == FAILURE_INTERRUPTED) {
        *failure = wait;
        return false;
    }
    int32_t max = client->config.backoff_max_ms;
    retry->backoff_ms = retry->backoff_ms < max / 2 ? 2 * retry->backoff_ms + 1 : max;
    return clock_monotonic_ms() < retry->deadline ||
           failure_set(failure, KAFKA_REQUEST_TIMED_OUT, "Timed out. Last error: %s",
                       failure->message);
}

bool client_call(struct client *client, const struct call *call)
{
    assert(call->wait_ms >= 0);
    struct retry retry = client_retry_start(client);
    retry.deadline += (uint64_t)call->wait_ms;
    while (!client_call_once(client, call, retry.deadline)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

bool client_request(struct client *client, struct target target, enum api_key api,
                    const void *request, struct arena *arena, void *response)
{
    const struct call call = {target, {api, request}, response, arena};
    return client_call(client, &call);
}
