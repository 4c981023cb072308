/* From CONNECT to CONNACK. If another connection owns the session, it is asked to close first, so
 * that its last acknowledgements and its DISCONNECT count. If it does not, it is fenced. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/mqtt/host.h"
#include "features/mqtt/listener/client.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/random.h"

enum { MAX_CLIENT_ID_BYTES = 1024, TAKEOVER_MS = 2000 };

struct mqtt_handshake {
    struct mqtt_packet connect;
    struct buffer properties; /* of the CONNACK */
    struct buffer progress;   /* as stored */
    int64_t evicted;          /* the connection that was asked to close */
    struct metadata_barrier barrier;
    uint64_t force_ms;
    bool is_present;
    size_t length;
    uint8_t bytes[];
};

void mqtt_connect_free(struct mqtt_client *client)
{
    struct mqtt_handshake *handshake = client->handshake;
    if (handshake != NULL) {
        assert(client->hub->pools[POOL_INPUT] >= handshake->length);
        client->hub->pools[POOL_INPUT] -= handshake->length;
        buffer_free(&handshake->properties);
        buffer_free(&handshake->progress);
        explicit_bzero(handshake->bytes, handshake->length);
        memory_free(handshake);
        client->handshake = NULL;
    }
}

static uint32_t at_most(int64_t number, int64_t max)
{
    assert(number >= 0 && max <= UINT32_MAX);
    return (uint32_t)(number < max ? number : max);
}

static void negotiate(struct mqtt_client *client, const struct mqtt_packet *connect)
{
    const struct config *config = client->hub->shard->broker->config;
    struct buffer *out = &client->handshake->properties;
    struct view asked = connect->properties;
    int64_t expiry =
        mqtt_property_number(asked, MQTT_SESSION_EXPIRY,
                             client->version == MQTT_5 || connect->is_clean ? 0 : UINT32_MAX);
    char assigned[UUID_TEXT_LENGTH + 1];
    client->keep_alive_s = connect->keep_alive_s;
    client->session.expiry_seconds =
        at_most(expiry, config_long(config, CONFIG_OTTLA_MQTT_MAX_SESSION_EXPIRY_SECONDS));
    client->out.window = at_most(mqtt_property_number(asked, MQTT_RECEIVE_MAXIMUM, UINT16_MAX),
                                 config_int(config, CONFIG_OTTLA_MQTT_MAX_INFLIGHT_MESSAGES));
    client->out.max_packet_bytes =
        (uint32_t)mqtt_property_number(asked, MQTT_MAXIMUM_PACKET, UINT32_MAX);
    client->out.max_aliases =
        (uint16_t)at_most(mqtt_property_number(asked, MQTT_ALIAS_MAXIMUM, 0), CLIENT_MAX_ALIASES);
    mqtt_put_number(out, MQTT_ALIAS_MAXIMUM, CLIENT_MAX_ALIASES);
    mqtt_put_number(out, MQTT_MAXIMUM_PACKET, (uint32_t)client->hub->max_packet_bytes);
    mqtt_put_number(out, MQTT_RECEIVE_MAXIMUM, CLIENT_RECEIVE_MAXIMUM);
    if (client->session.expiry_seconds != expiry) {
        mqtt_put_number(out, MQTT_SESSION_EXPIRY, client->session.expiry_seconds);
    }
    if (connect->client_id.length == 0) {
        uuid_text(random_uuid(), assigned);
        mqtt_put_value(out, MQTT_ASSIGNED_CLIENT_ID, view_text(assigned));
    }
    mqtt_client_set_name(client, &client->id,
                         connect->client_id.length == 0 ? view_text(assigned) : connect->client_id);
}

void mqtt_handle_connect(struct mqtt_client *client, struct view bytes)
{
    assert(client->state == CLIENT_NEW && client->handshake == NULL);
    struct mqtt_handshake *handshake = memory_new(sizeof *handshake + bytes.length);
    struct mqtt_packet *connect = &handshake->connect;
    *handshake = (struct mqtt_handshake){.length = bytes.length, .force_ms = UINT64_MAX};
    client->handshake = handshake;
    client->hub->pools[POOL_INPUT] += bytes.length;
    bytes.data = memcpy(handshake->bytes, bytes.data, bytes.length);
    enum mqtt_reason reason = mqtt_packet_decode(bytes, 0, connect);
    client->version = connect->version;
    client->is_bridge = connect->is_bridge;
    bool may_assign =
        connect->version == MQTT_5 || (connect->version == MQTT_3_1_1 && connect->is_clean);
    if (reason == MQTT_OK && (connect->client_id.length > MAX_CLIENT_ID_BYTES ||
                              (connect->client_id.length == 0 && !may_assign))) {
        reason = MQTT_BAD_CLIENT_ID;
    }
    if (reason != MQTT_OK) {
        mqtt_client_close(client, reason);
        return;
    }
    negotiate(client, connect);
    client->state = CLIENT_LOGGING_IN;
    mqtt_login_start(client, connect);
}

void mqtt_connect_logged_in(struct mqtt_client *client, struct view auth_properties)
{
    struct shard *shard = client->hub->shard;
    assert(client->state == CLIENT_LOGGING_IN && client->user.data != NULL);
    buffer_append(&client->handshake->properties, auth_properties.data, auth_properties.length);
    client->state = CLIENT_ATTACHING;
    mqtt_client_wake(client);
    if (mqtt_hub_is_cut_off(client->hub) || atomic_load(&shard->broker->stopping)) {
        mqtt_client_close(client, MQTT_UNAVAILABLE);
    }
}

static void evicted(void *context, bool is_found)
{
    struct mqtt_client *client = context;
    assert(client->callbacks > 0 && client->handshake != NULL);
    client->callbacks--;
    if (!is_found) {
        client->handshake->force_ms = 0;
    }
    mqtt_client_wake(client);
}

static void evict_owner(struct mqtt_client *client, const struct mqtt_state_response_result *result)
{
    struct mqtt_handshake *handshake = client->handshake;
    const struct mqtt_close_request request = {
        .shard = result->shard, .connection = result->connection, .reason = MQTT_TAKEN_OVER};
    if (handshake->force_ms == UINT64_MAX) {
        handshake->force_ms = clock_monotonic_ms() + TAKEOVER_MS;
    }
    if (handshake->evicted == result->connection) {
        mqtt_client_poll(client);
    } else if (result->reason == MQTT_BUSY) {
        handshake->evicted = result->connection;
        client->callbacks++;
        mqtt_close_remote(client->hub->shard, result->node, &request, evicted, client);
    } else { /* it is fenced already */
        mqtt_close_remote(client->hub->shard, result->node, &request, NULL, NULL);
    }
}

static void attached(struct mqtt_operation *operation,
                     const struct mqtt_state_response_result *result)
{
    struct mqtt_client *client = mqtt_session_call_free(operation);
    mqtt_client_wake(client);
    if (client->state == CLIENT_CLOSED) {
        return;
    }
    assert(client->state == CLIENT_ATTACHING);
    if (result->connection != 0) {
        evict_owner(client, result);
    }
    if (result->reason == MQTT_OK) {
        client->state = CLIENT_RESUMING;
        client->session.is_attached = true;
        client->session.awaits_will = result->awaits_will;
        client->hub->attached++;
        mqtt_count(client->hub->shard, MQTT_METRIC_CLIENTS, 1);
        client->handshake->is_present = result->is_present;
        buffer_append(&client->handshake->progress, result->body.data, result->body.length);
        mqtt_subscriptions_restore(client, result->subscriptions);
        if (client->subscription_bytes > HUB_SMALL_BYTES &&
            mqtt_pool_is_full(client->hub, POOL_SESSIONS)) {
            mqtt_client_close(client, MQTT_BUSY);
        }
    } else if (result->reason != MQTT_BUSY) {
        if (result->reason == MQTT_NOT_AUTHORIZED) {
            audit_login(&(struct audit_login){
                client->endpoint->listener.name, (const char *)client->address.data, NULL,
                client->user, "the client id has a session of another user"});
        }
        mqtt_client_close(client, (uint8_t)result->reason | MQTT_ERROR);
    }
}

/* False if the client was closed, or has to wait. */
static bool encode_will(struct mqtt_client *client, struct buffer *out)
{
    const struct mqtt_packet *connect = &client->handshake->connect;
    struct shard *shard = client->hub->shard;
    struct mqtt_message will = mqtt_message_of(client, connect, connect->will_properties);
    if (!mqtt_may_publish(shard, &will, "MqttConnect")) {
        mqtt_client_close(client, MQTT_NOT_AUTHORIZED);
        return false;
    }
    will.producer_id = will.qos == 2 ? shard->broker->mqtt->producer_id(shard) : -1;
    if (will.qos == 2 && will.producer_id < 0) {
        mqtt_client_poll(client);
        return false;
    }
    mqtt_data_encode(&mqtt_message_type, &will, out);
    return true;
}

static void attach(struct mqtt_client *client)
{
    const struct mqtt_packet *connect = &client->handshake->connect;
    struct mqtt_hub *hub = client->hub;
    struct buffer will = {0};
    assert(!client->session.is_attached);
    if (connect->topic.data != NULL && !encode_will(client, &will)) {
        return;
    }
    const struct mqtt_session state = {.user = client->user,
                                       .address = client->address,
                                       .will = buffer_view(&will),
                                       .node = hub->shard->broker->node_id,
                                       .shard = hub->shard->number,
                                       .expiry_seconds = client->session.expiry_seconds,
                                       .will_delay_seconds = (uint32_t)mqtt_property_number(
                                           connect->will_properties, MQTT_WILL_DELAY, 0),
                                       .version = (int8_t)client->version};
    bool forces = clock_monotonic_ms() >= client->handshake->force_ms;
    struct mqtt_session_call *call = mqtt_session_call_new(client);
    call->operation.done = attached;
    call->operation.request = (struct mqtt_state_request_operation){
        .kind = MQTT_ATTACH,
        .flags = (int8_t)((connect->is_clean ? MQTT_CLEAN_START : 0) | (forces ? MQTT_FORCE : 0)),
        .connection = client->connection,
        .name = client->id,
        .body =
            arena_copy(&call->arena, mqtt_data_encode(&mqtt_session_type, &state, &hub->scratch))};
    client->session.must_detach = true;
    mqtt_channel_add(&hub->sessions, &call->operation);
    buffer_free(&will);
}

/* Session Present is MQTT's only way to report a loss. The
 * subscriptions and the rest of the backlog stay, because dropping them would lose more. */
static void report_loss(struct mqtt_client *client)
{
    mqtt_backlog_report_loss(client, "Its CONNACK reports no session");
    client->handshake->is_present = false;
    client->in.may_have_reset = true;
    mqtt_session_changed(client);
}

static bool restore(struct mqtt_client *client)
{
    struct view progress = buffer_view(&client->handshake->progress);
    if (!mqtt_session_knows_partitions(client, progress) &&
        !metadata_barrier_pass(client->hub->shard, &client->handshake->barrier)) {
        mqtt_client_poll(client);
        return false;
    }
    if (!mqtt_feeds_sync(&client->hub->feeds, client->held_topics, &client->barrier,
                         &client->out.waiter)) {
        return false;
    }
    mqtt_session_restore(client, progress);
    return true;
}

static void resume(struct mqtt_client *client)
{
    struct mqtt_handshake *handshake = client->handshake;
    bool is_lost = client->session.has_lost;
    assert(client->session.is_attached);
    if (!mqtt_backlog_skip_deleted(client, &is_lost)) {
        return;
    }
    if (mqtt_deliveries_drop_lost(client) || is_lost) {
        report_loss(client);
    }
    size_t before = client->socket.output.length;
    mqtt_put_connack(&client->socket.output, client->version, handshake->is_present, MQTT_OK,
                     buffer_view(&handshake->properties));
    if (client->socket.output.length - before > client->out.max_packet_bytes) {
        client->socket.output.length = before;
        mqtt_client_close(client, MQTT_TOO_LARGE);
        return;
    }
    mqtt_socket_release(client, client->socket.output.length);
    mqtt_connect_free(client);
    client->state = CLIENT_ACTIVE;
    client->active_ms = clock_monotonic_ms();
}

void mqtt_connect_continue(struct mqtt_client *client)
{
    if (client->state == CLIENT_ATTACHING && client->callbacks == 0 &&
        !list_contains(&client->polling) && client->session.call == NULL) {
        attach(client);
    } else if (client->state == CLIENT_RESUMING &&
               (client->session.is_resumed || restore(client))) {
        resume(client);
    }
}
