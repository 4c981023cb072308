/* The client's task, its deadlines and its end. */
#include "features/mqtt/listener/client.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/mqtt/writer.h"
#include "broker/quota/ledger.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "io/clock.h"

enum { MAX_LOGIN_PACKET_BYTES = 256 * 1024, POLL_MS = 5, EVICTION_MS = 500, LINGER_MS = 2000 };
enum { STALL_MS = 10000, OVERDRAFT_MS = 10000, PARTIAL_PACKET_MS = 60000, ABANDONED_MS = 2000 };
enum { NS_PER_PERCENT = 10 * 1000 * 1000 };

void mqtt_client_wake(struct mqtt_client *client)
{
    shard_defer(client->hub->shard, &client->task);
}

void mqtt_client_yield(struct mqtt_client *client)
{
    assert(client->state == CLIENT_ACTIVE);
    shard_background(client->hub->shard, &client->task);
}

void mqtt_client_poll(struct mqtt_client *client)
{
    struct mqtt_hub *hub = client->hub;
    list_push_back_once(&hub->polling, &client->polling);
    if (!hub->poll_timer.set) {
        shard_timer_set(hub->shard, &hub->poll_timer, POLL_MS);
    }
}

static void set_charge(struct mqtt_client *client, enum mqtt_pool pool, size_t bytes)
{
    assert(client->hub->pools[pool] >= client->charged[pool]);
    client->hub->pools[pool] += bytes - client->charged[pool];
    client->charged[pool] = bytes;
}

void mqtt_client_account(struct mqtt_client *client)
{
    set_charge(client, POOL_INPUT, client->socket.input.capacity);
    set_charge(client, POOL_OUTPUT, mqtt_socket_buffered(client));
    set_charge(client, POOL_SESSIONS,
               client->subscription_bytes + client->alias_bytes + client->in.received.length);
}

static bool has_quotas(const struct mqtt_client *client)
{
    return client->state == CLIENT_ACTIVE &&
           record_table_count(client->hub->shard->metadata->cluster->security.quotas) > 0;
}

void mqtt_client_charge(struct mqtt_client *client, enum quota_type type, double amount)
{
    struct shard *shard = client->hub->shard;
    struct quota_limit limits[QUOTA_CLIENT_TYPES];
    assert(type <= QUOTA_REQUEST);
    if (!has_quotas(client) ||
        !quota_rules_find(shard->metadata->cluster->security.quotas, client->user, client->id,
                          limits) ||
        limits[type].rate == 0) {
        return;
    }
    uint64_t now_ms = clock_monotonic_ms();
    struct quota_account account =
        quota_ledger_account(shard->broker->quotas, type, limits[type], client->user, client->id);
    struct quota_verdict verdict =
        quota_ledger_charge(shard->broker->quotas, &account, amount, QUOTA_PERMISSIVE, now_ms);
    uint64_t *resume_ms =
        type == QUOTA_FETCH ? &client->output_resume_ms : &client->input_resume_ms;
    if (verdict.throttle_ms > 0 && now_ms + (uint64_t)verdict.throttle_ms > *resume_ms) {
        *resume_ms = now_ms + (uint64_t)verdict.throttle_ms;
        shard->counters.throttled[type]++;
        shard->counters.throttle_ms[type] += (uint64_t)verdict.throttle_ms;
    }
    if (verdict.should_log) {
        log_event(LOG_EVENT_THROTTLE, "quota",
                  "Throttling MQTT client \"%.*s\" of user %.*s for %d ms: %s=%.15g is exceeded.",
                  VIEW_PRINT(client->id), VIEW_PRINT(client->user), verdict.throttle_ms,
                  quota_key(type), account.rate);
    }
}

static void put_error(struct mqtt_client *client, enum mqtt_reason reason)
{
    struct buffer *out = &client->socket.output;
    assert(reason >= MQTT_ERROR);
    if (client->state == CLIENT_ACTIVE) {
        /* DISCONNECT lacks these two codes. */
        reason = reason == MQTT_UNAVAILABLE ? MQTT_BUSY
                 : reason == MQTT_BAD_LOGIN ? MQTT_NOT_AUTHORIZED
                                            : reason;
        if (client->version == MQTT_5) {
            mqtt_put_notice(out, MQTT_DISCONNECT, reason, VIEW_EMPTY);
        }
        return;
    }
    bool is_violation =
        reason <= MQTT_PROTOCOL_ERROR || reason == MQTT_BAD_TOPIC || reason == MQTT_TOO_LARGE;
    bool has_code = is_violation || reason <= MQTT_BUSY || reason == MQTT_BAD_AUTH_METHOD ||
                    reason == MQTT_QUOTA_EXCEEDED;
    if (client->version == MQTT_5 || (client->version != 0 && !is_violation)) {
        mqtt_put_connack(out, client->version, false, has_code ? reason : MQTT_UNAVAILABLE,
                         VIEW_EMPTY);
    }
}

void mqtt_client_close(struct mqtt_client *client, enum mqtt_reason reason)
{
    struct shard *shard = client->hub->shard;
    if (client->state == CLIENT_CLOSED) {
        return;
    }
    if (mqtt_session_holds_output(client)) {
        client->socket.output.length = 0;
    }
    if (reason != MQTT_OK) {
        put_error(client, reason);
    }
    if (reason != MQTT_OK && reason != MQTT_SHUTTING_DOWN) {
        mqtt_count(shard, MQTT_METRIC_ERRORS, 1);
        if (mqtt_may_log(shard)) {
            log_info("mqtt", "Closing the connection of MQTT client \"%.*s\" at %.*s: %s.",
                     VIEW_PRINT(client->id), VIEW_PRINT(client->address), mqtt_reason_text(reason));
        }
    }
    if (client->state != CLIENT_ACTIVE) {
        /* A retry of its attach must not take the session from a newer connection. */
        if (client->session.call != NULL) {
            client->session.call->operation.request.kind = MQTT_VERIFY;
        }
        client->session.discards_will = true;
        client->session.is_resumed = false; /* the next connection is told of a loss */
    }
    client->state = CLIENT_CLOSED;
    client->active_ms = clock_monotonic_ms();
    mqtt_socket_end(client);
    list_unlink(&client->out.waiter.link);
    list_unlink(&client->task.link); /* background tasks do not run at shutdown */
    mqtt_client_wake(client);
}

void mqtt_client_evict(struct mqtt_client *client, enum mqtt_reason reason)
{
    assert(reason >= MQTT_ERROR);
    if (client->state != CLIENT_CLOSED && client->eviction == MQTT_OK) {
        client->eviction = reason;
        client->deadline_ms = clock_monotonic_ms() + EVICTION_MS;
        mqtt_socket_read(client);
    }
}

static void handle_disconnect(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    struct mqtt_client_session *session = &client->session;
    uint32_t expiry = (uint32_t)mqtt_property_number(packet->properties, MQTT_SESSION_EXPIRY,
                                                     session->expiry_seconds);
    if (session->expiry_seconds == 0 && expiry != 0) {
        mqtt_client_close(client, MQTT_PROTOCOL_ERROR);
        return;
    }
    int64_t max = config_long(client->hub->shard->broker->config,
                              CONFIG_OTTLA_MQTT_MAX_SESSION_EXPIRY_SECONDS);
    session->expiry_seconds = expiry < max ? expiry : (uint32_t)max;
    session->discards_will = packet->reason == MQTT_OK;
    mqtt_client_close(client, MQTT_OK);
}

/* Whether all earlier packets have had their effect and their response. */
static bool is_settled(struct mqtt_client *client)
{
    return client->in.write_count == 0 && mqtt_session_await(client) &&
           !mqtt_scan_is_waiting(client);
}

static bool handle(struct mqtt_client *client, struct mqtt_packet *packet)
{
    assert(client->state == CLIENT_ACTIVE);
    switch (packet->type) {
    case MQTT_PUBLISH:
        return !mqtt_scan_is_waiting(client) && mqtt_handle_publish(client, packet);
    case MQTT_PUBREL:
        return mqtt_handle_release(client, packet);
    case MQTT_PUBACK:
    case MQTT_PUBREC:
    case MQTT_PUBCOMP:
        mqtt_handle_ack(client, packet);
        return true;
    default:
        break;
    }
    if (client->in.write_count > 0 || mqtt_scan_is_waiting(client)) {
        return false;
    }
    if (packet->type == MQTT_SUBSCRIBE) {
        return mqtt_handle_subscribe(client, packet);
    }
    if (packet->type == MQTT_UNSUBSCRIBE) {
        return mqtt_handle_unsubscribe(client, packet);
    }
    if (packet->type == MQTT_PINGREQ) {
        buffer_append_be16(&client->socket.output, MQTT_PINGRESP << 12);
    } else {
        assert(packet->type == MQTT_DISCONNECT);
        handle_disconnect(client, packet);
    }
    return true;
}

/* Errors that the fixed header shows, before the rest is buffered. */
static enum mqtt_reason check_header(const struct mqtt_client *client, struct view input,
                                     size_t *size)
{
    enum mqtt_reason reason = mqtt_packet_size(input, size);
    if (input.data[0] >> 4 == 0 ||
        (client->state == CLIENT_NEW) != (input.data[0] >> 4 == MQTT_CONNECT)) {
        return MQTT_PROTOCOL_ERROR;
    }
    bool is_large = *size > client->hub->max_packet_bytes ||
                    (client->state != CLIENT_ACTIVE && *size > MAX_LOGIN_PACKET_BYTES);
    return is_large ? MQTT_TOO_LARGE : reason;
}

/* The size of the packet if it was handled, else 0. */
static size_t handle_next(struct mqtt_client *client, struct view input)
{
    struct mqtt_packet packet = {0};
    size_t size;
    client->is_blocked = client->input_resume_ms != 0 ||
                         (client->state != CLIENT_NEW && client->state != CLIENT_ACTIVE &&
                          !mqtt_login_awaits_client(client));
    enum mqtt_reason reason = check_header(client, input, &size);
    if (client->is_blocked || (reason == MQTT_OK && (size == 0 || size > input.length))) {
        return 0;
    }
    if (reason == MQTT_OK && client->state == CLIENT_NEW) {
        mqtt_handle_connect(client, view_slice(input, 0, size));
        return size;
    }
    if (reason == MQTT_OK) {
        reason = mqtt_packet_decode(view_slice(input, 0, size), client->version, &packet);
    }
    if (reason != MQTT_OK) {
        client->is_blocked = true;
        if (is_settled(client)) {
            mqtt_client_close(client, reason);
        }
    } else if (packet.type == MQTT_AUTH) {
        client->is_blocked = !mqtt_handle_auth(client, &packet);
    } else if (client->state != CLIENT_ACTIVE) {
        mqtt_client_close(client, packet.type == MQTT_DISCONNECT ? MQTT_OK : MQTT_PROTOCOL_ERROR);
    } else {
        client->is_blocked = !handle(client, &packet);
    }
    return client->is_blocked ? 0 : size;
}

static void handle_input(struct mqtt_client *client)
{
    struct view input = buffer_view(&client->socket.input);
    bool is_upgrading = client->endpoint->is_websocket && client->socket.websocket == NULL;
    bool was_blocked = client->is_blocked;
    uint64_t start_ns = input.length > 0 && has_quotas(client) ? clock_monotonic_ns() : 0;
    size_t handled = 0;
    client->is_blocked = false;
    for (size_t size = 1;
         size > 0 && handled < input.length && client->state != CLIENT_CLOSED && !is_upgrading;
         handled += size) {
        size = handle_next(client, view_slice(input, handled, input.length - handled));
    }
    if (handled > 0 || (client->is_blocked && !was_blocked)) {
        client->active_ms = clock_monotonic_ms();
        client->hub->shard->work++;
    }
    if (handled > 0 && start_ns != 0) {
        mqtt_client_charge(client, QUOTA_REQUEST,
                           (double)(clock_monotonic_ns() - start_ns) / NS_PER_PERCENT);
    }
    mqtt_socket_consume(client, client->state == CLIENT_CLOSED ? input.length : handled);
}

static void free_aliases(char **aliases)
{
    for (int i = 0; aliases != NULL && i < CLIENT_MAX_ALIASES; i++) {
        free(aliases[i]);
    }
    free((void *)aliases);
}

static void free_client(struct mqtt_client *client)
{
    struct mqtt_hub *hub = client->hub;
    assert(client->socket.transport == NULL && client->login == NULL && hub->overdrawer != client);
    mqtt_subscriptions_free(client);
    mqtt_scan_set_position(client, VIEW_NULL);
    mqtt_connect_free(client);
    free_aliases(client->in.aliases);
    free_aliases(client->out.aliases);
    buffer_free(&client->in.received);
    buffer_free(&client->out.deliveries);
    buffer_free(&client->socket.input);
    buffer_free(&client->socket.output);
    assert(client->session.call == NULL);
    for (enum mqtt_pool pool = POOL_INPUT; pool < POOL_COUNT; pool++) {
        set_charge(client, pool, 0);
    }
    list_unlink(&client->task.link);
    list_unlink(&client->polling);
    assert(!list_contains(&client->out.waiter.link));
    HASH_DEL(hub->clients, client);
    for (size_t i = 0; i < sizeof client->names / sizeof *client->names; i++) {
        free(client->names[i]);
    }
    buffer_free(&client->groups);
    free(client);
}

static void run(struct shard_task *task)
{
    struct mqtt_client *client = container_of(task, struct mqtt_client, task);
    mqtt_connect_continue(client);
    if (client->state == CLIENT_ACTIVE) {
        mqtt_deliver_queued(client);
    }
    handle_input(client);
    bool is_ending = client->socket.has_ended || client->eviction != MQTT_OK;
    bool is_connecting = client->state == CLIENT_ATTACHING || client->state == CLIENT_RESUMING;
    if (is_ending && !is_connecting && !client->is_blocked && client->input_resume_ms == 0 &&
        is_settled(client)) {
        mqtt_client_close(client, client->eviction);
    }
    if (client->state == CLIENT_ACTIVE && mqtt_deliver_queued(client)) {
        mqtt_status_run(client);
        if (mqtt_backlog_run(client)) {
            mqtt_scan_run(client);
        }
    }
    if (client->state != CLIENT_CLOSED) {
        mqtt_session_flush(client);
    }
    mqtt_client_account(client);
    if (client->state == CLIENT_CLOSED) {
        mqtt_login_cancel(client);
        /* The will follows the client's last message. */
        if (client->in.write_count == 0 && mqtt_session_detach(client) && client->callbacks == 0 &&
            client->socket.transport == NULL) {
            free_client(client);
        }
    }
}

static enum mqtt_reason check_deadlines(const struct mqtt_client *client, uint64_t now_ms)
{
    struct mqtt_hub *hub = client->hub;
    const struct mqtt_socket *socket = &client->socket;
    uint64_t idle_ms = now_ms > client->active_ms ? now_ms - client->active_ms : 0;
    if (now_ms >= client->deadline_ms) {
        return client->eviction != MQTT_OK      ? client->eviction
               : client->state == CLIENT_ACTIVE ? MQTT_MAXIMUM_CONNECT_TIME
                                                : MQTT_KEEP_ALIVE_TIMEOUT;
    }
    if (client->state != CLIENT_ACTIVE) {
        return client->state >= CLIENT_ATTACHING &&
                       idle_ms > (socket->has_ended ? ABANDONED_MS : MQTT_WRITE_TIMEOUT_MS)
                   ? MQTT_UNAVAILABLE
                   : MQTT_OK;
    }
    bool hoards_output = socket->stalled_ms != 0 && now_ms > socket->stalled_ms + STALL_MS &&
                         client->charged[POOL_OUTPUT] > 2 * (size_t)HUB_SMALL_BYTES;
    bool hoards_input = hub->overdrawer == client
                            ? now_ms > hub->overdrawn_ms + OVERDRAFT_MS
                            : socket->input.length > HUB_SMALL_BYTES &&
                                  now_ms > socket->partial_ms + PARTIAL_PACKET_MS;
    if ((hoards_output && mqtt_pool_is_full(hub, POOL_OUTPUT)) ||
        (hoards_input && !client->is_blocked && mqtt_pool_is_full(hub, POOL_INPUT))) {
        return MQTT_BUSY;
    }
    if (client->is_blocked) {
        return idle_ms > MQTT_WRITE_TIMEOUT_MS ? MQTT_UNAVAILABLE : MQTT_OK;
    }
    return client->keep_alive_s > 0 && idle_ms >= (uint64_t)client->keep_alive_s * 1500
               ? MQTT_KEEP_ALIVE_TIMEOUT
               : MQTT_OK;
}

/* `deadline_ms` has the end of any other login. */
static bool is_revoked(struct mqtt_client *client)
{
    return (client->term.is_scram || !uuid_is_zero(client->term.token)) &&
           !credentials_hold(node_security_credentials(client->hub->shard->broker->security),
                             client->user, &client->term);
}

static void end_pause(struct mqtt_client *client, uint64_t *resume_ms, uint64_t now_ms)
{
    if (*resume_ms != 0 && now_ms >= *resume_ms) {
        *resume_ms = 0;
        mqtt_client_wake(client);
    }
}

void mqtt_client_tick(struct mqtt_client *client, uint64_t now_ms)
{
    if (client->state == CLIENT_CLOSED) {
        if (now_ms > client->active_ms + LINGER_MS) {
            mqtt_socket_close(client);
        }
        return;
    }
    if (client->input_resume_ms != 0) {
        client->active_ms = now_ms;
    }
    end_pause(client, &client->input_resume_ms, now_ms);
    end_pause(client, &client->output_resume_ms, now_ms);
    enum mqtt_reason reason = check_deadlines(client, now_ms);
    if (reason == MQTT_OK && client->state == CLIENT_ACTIVE && is_revoked(client)) {
        reason = MQTT_NOT_AUTHORIZED;
    }
    if (reason != MQTT_OK) {
        mqtt_client_close(client, reason);
    } else if (client->state == CLIENT_ACTIVE) {
        mqtt_session_tick(client, now_ms);
    }
}

struct view mqtt_client_groups(const struct mqtt_client *client)
{
    return client->groups.length > 0 ? buffer_view(&client->groups) : VIEW_EMPTY;
}

void mqtt_client_set_name(struct mqtt_client *client, struct view *name, struct view text)
{
    char **owned = &client->names[name == &client->id ? 0 : name == &client->user ? 1 : 2];
    assert(*owned == NULL);
    *owned = view_copy_text(text);
    *name = (struct view){(const uint8_t *)*owned, text.length};
}

void mqtt_client_open(struct mqtt_hub *hub, const struct mqtt_endpoint *endpoint, int fd,
                      const char *address)
{
    struct mqtt_client *client = memory_new_zero(1, sizeof *client);
    assert(hub->last_connection < INT64_MAX);
    client->hub = hub;
    client->endpoint = endpoint;
    client->connection = ++hub->last_connection;
    client->id = VIEW_EMPTY;
    mqtt_client_set_name(client, &client->address, view_text(address));
    client->active_ms = clock_monotonic_ms();
    client->deadline_ms =
        client->active_ms +
        (uint64_t)config_int(hub->shard->broker->config, CONFIG_OTTLA_AUTHENTICATION_TIMEOUT_MS);
    client->task.run = run;
    client->out.waiter.task = &client->task;
    client->session.save_ms = UINT64_MAX;
    list_init(&client->in.writes);
    list_init(&client->out.cursors);
    list_init(&client->subscriptions);
    HASH_ADD(hh, hub->clients, connection, sizeof client->connection, client);
    mqtt_socket_open(client, fd);
}
