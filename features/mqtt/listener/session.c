/* Saves a client's session to the coordinator. A packet that depends on a change, such as a PUBLISH
 * with a new packet id, is held until that change has committed. Changes whose loss only repeats a
 * packet are saved a little later.
 *
 * With the topic index, old positions cost little. So an idle session is saved only when
 * retention has passed its positions, or after many records for each client of its shard. */
#include <assert.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "features/mqtt/listener/client.h"
#include "io/clock.h"

enum { CHECKPOINT_MS = 30000, SHARE_POLL_MS = 400, BACKLOG_REPORT_MS = 2000 };

static bool is_stored(const struct mqtt_client *client)
{
    return client->session.expiry_seconds > 0 || client->session.has_shared;
}

static bool is_behind(const struct mqtt_client *client)
{
    return !list_is_empty(&client->out.cursors);
}

struct mqtt_session_call *mqtt_session_call_new(struct mqtt_client *client)
{
    struct arena arena;
    assert(client->session.call == NULL);
    arena_init(&arena, SIZE_MAX);
    client->session.call = arena_take(&arena, 1, sizeof *client->session.call);
    *client->session.call = (struct mqtt_session_call){.client = client, .arena = arena};
    return client->session.call;
}

struct mqtt_client *mqtt_session_call_free(struct mqtt_operation *operation)
{
    struct mqtt_client *client =
        container_of(operation, struct mqtt_session_call, operation)->client;
    struct arena arena = client->session.call->arena;
    client->session.call = NULL;
    arena_free(&arena);
    return client;
}

void mqtt_session_changed(struct mqtt_client *client)
{
    client->session.must_save |= is_stored(client);
}

void mqtt_session_save_within(struct mqtt_client *client, uint64_t wait_ms)
{
    if (wait_ms == 0) {
        client->session.save_ms = 0;
    } else if (is_stored(client) && client->session.save_ms == UINT64_MAX) {
        client->session.save_ms = clock_monotonic_ms() + wait_ms;
    }
}

bool mqtt_session_holds_output(const struct mqtt_client *client)
{
    return client->session.must_save || client->session.holds_output;
}

bool mqtt_session_await(struct mqtt_client *client)
{
    client->session.is_awaited = mqtt_session_holds_output(client);
    return !client->session.is_awaited;
}

/* Each save asks again, at growing intervals. */
bool mqtt_session_await_will(struct mqtt_client *client)
{
    struct mqtt_client_session *session = &client->session;
    if (session->awaits_will && session->call == NULL) {
        uint64_t now_ms = clock_monotonic_ms();
        if (now_ms - session->saved_ms > (now_ms - client->active_ms) / 4) {
            session->save_ms = 0;
        } else {
            mqtt_client_poll(client);
        }
    }
    return !session->awaits_will;
}

bool mqtt_session_knows_partitions(const struct mqtt_client *client, struct view stored)
{
    const struct metadata_cache *metadata = client->hub->shard->metadata;
    struct mqtt_progress progress;
    struct arena arena;
    bool knows_all = true;
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_progress_type, stored, &arena, &progress);
    for (int32_t i = 0; i < progress.positions_count; i++) {
        const struct mqtt_progress_position *at = &progress.positions[i];
        knows_all &= metadata_has_partition(metadata, at->topic_id, at->partition);
    }
    for (int32_t i = 0; i < progress.deliveries_count; i++) {
        const struct mqtt_progress_delivery *at = &progress.deliveries[i];
        knows_all &= uuid_is_zero(at->topic_id) ||
                     metadata_has_partition(metadata, at->topic_id, at->partition);
    }
    arena_free(&arena);
    return knows_all;
}

void mqtt_session_restore(struct mqtt_client *client, struct view stored)
{
    struct mqtt_progress progress;
    struct arena arena;
    assert(!client->session.is_resumed);
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_progress_type, stored, &arena, &progress);
    mqtt_backlog_restore(client, &progress);
    buffer_append(&client->out.deliveries, progress.deliveries,
                  (size_t)progress.deliveries_count * sizeof *progress.deliveries);
    for (int32_t i = 0; i < progress.deliveries_count; i++) {
        uint32_t serial = progress.deliveries[i].subscription;
        client->last_serial = serial > client->last_serial ? serial : client->last_serial;
    }
    client->in.inherited = (uint32_t)progress.received.length / 2;
    buffer_append(&client->in.received, progress.received.data, (size_t)client->in.inherited * 2);
    client->in.intent = progress.intent;
    client->out.last_packet_id = progress.last_packet_id;
    client->in.may_have_reset = progress.may_have_reset;
    if (client->out.pending_scans > 0) {
        mqtt_scan_set_position(client, progress.retained_after);
    }
    client->session.is_resumed = true;
    client->session.has_progress = stored.length > 0;
    client->session.generation = client->hub->feeds.generation - is_behind(client);
    client->session.saved_ms = clock_monotonic_ms();
    arena_free(&arena);
}

static struct view encode_progress(struct mqtt_client *client, struct arena *arena)
{
    assert(client->session.is_resumed);
    struct mqtt_progress progress = {
        .deliveries = (void *)client->out.deliveries.data,
        .deliveries_count = (int32_t)(client->out.deliveries.length / sizeof *progress.deliveries),
        .received = buffer_view(&client->in.received),
        .retained_after = client->session.has_stale_marks || !mqtt_subscriptions_keep_scan(client)
                              ? VIEW_EMPTY
                              : mqtt_scan_position(client),
        .last_packet_id = client->out.last_packet_id,
        .may_have_reset = client->in.may_have_reset,
        .intent = client->in.intent};
    mqtt_backlog_store(client, arena, &progress);
    return arena_copy(arena,
                      mqtt_data_encode(&mqtt_progress_type, &progress, &client->hub->scratch));
}

static void saved(struct mqtt_operation *operation, const struct mqtt_state_response_result *result)
{
    size_t covered_bytes =
        container_of(operation, struct mqtt_session_call, operation)->covered_bytes;
    bool is_detached = operation->request.kind == MQTT_DETACH;
    struct mqtt_client *client = mqtt_session_call_free(operation);
    struct mqtt_client_session *session = &client->session;
    mqtt_client_wake(client);
    if (is_detached || result->reason == MQTT_TAKEN_OVER) {
        client->hub->attached -= session->is_attached;
        mqtt_count(client->hub->shard, MQTT_METRIC_CLIENTS, -session->is_attached);
        session->is_attached = false;
        session->must_detach = false;
    }
    if (result->reason != MQTT_OK) {
        session->is_resumed = false; /* the stored state stays as it is */
        mqtt_client_close(client, client->eviction != MQTT_OK
                                      ? client->eviction
                                      : (uint8_t)result->reason | MQTT_ERROR);
    }
    if (client->state == CLIENT_ACTIVE) {
        mqtt_socket_release(client, covered_bytes);
        session->holds_output = false;
        session->awaits_will &= result->awaits_will;
        mqtt_shares_take(client, result);
        session->is_awaited = false;
    }
}

static void save(struct mqtt_client *client, enum mqtt_operation_kind kind)
{
    struct mqtt_client_session *session = &client->session;
    struct mqtt_session_call *call = mqtt_session_call_new(client);
    struct mqtt_state_request_operation *request = &call->operation.request;
    *request = (struct mqtt_state_request_operation){
        .kind = (int8_t)kind,
        .flags = session->discards_will ? MQTT_DISCARD_WILL : 0,
        .expiry_seconds = session->expiry_seconds,
        .connection = client->connection,
        .name = client->id};
    session->has_new_subscriptions |= session->has_stale_marks && kind == MQTT_DETACH;
    session->has_stale_marks &= !session->has_new_subscriptions;
    if (session->is_resumed && session->has_new_subscriptions &&
        (kind == MQTT_SAVE || is_stored(client))) {
        mqtt_subscriptions_encode(client, &call->arena, request);
    }
    if (session->is_resumed && is_stored(client)) {
        request->body = encode_progress(client, &call->arena);
        mqtt_shares_offer(client, &call->arena, request);
    } else if (session->is_resumed && kind == MQTT_SAVE &&
               (is_behind(client) || session->has_progress)) {
        /* Only for DescribeMqtt. */
        session->has_progress = is_behind(client);
        request->body = is_behind(client) ? encode_progress(client, &call->arena) : VIEW_EMPTY;
    }
    session->generation = client->hub->feeds.generation - is_behind(client);
    call->covered_bytes = client->socket.output.length;
    session->holds_output = session->must_save;
    session->must_save = session->has_new_subscriptions = false;
    session->save_ms = UINT64_MAX;
    session->saved_ms = clock_monotonic_ms();
    call->operation.done = saved;
    mqtt_channel_add(&client->hub->sessions, &call->operation);
}

void mqtt_session_flush(struct mqtt_client *client)
{
    struct mqtt_client_session *session = &client->session;
    if (!mqtt_session_holds_output(client)) {
        mqtt_socket_release(client, client->socket.output.length);
    }
    if (client->state == CLIENT_ACTIVE && session->call == NULL &&
        (session->must_save || session->save_ms == 0 || mqtt_shares_are_due(client))) {
        save(client, MQTT_SAVE);
    }
}

/* Members poll for the messages of a member that has left. An idle session's positions may grow
 * old, because the index skips what others have published. */
static bool is_save_due(const struct mqtt_client *client, uint64_t now_ms)
{
    const struct mqtt_client_session *session = &client->session;
    if (client->share_count > 0 || session->has_new_subscriptions) {
        return now_ms >= session->saved_ms + SHARE_POLL_MS;
    }
    if (!is_stored(client)) {
        return (is_behind(client) || session->has_progress) &&
               now_ms >= session->saved_ms + BACKLOG_REPORT_MS;
    }
    return session->generation != client->hub->feeds.generation && client->subscription_count > 0 &&
           now_ms >= session->saved_ms + CHECKPOINT_MS;
}

void mqtt_session_tick(struct mqtt_client *client, uint64_t now_ms)
{
    struct mqtt_client_session *session = &client->session;
    assert(client->state == CLIENT_ACTIVE);
    if (now_ms >= session->save_ms || is_save_due(client, now_ms)) {
        session->save_ms = 0;
        mqtt_client_wake(client);
    }
}

bool mqtt_session_detach(struct mqtt_client *client)
{
    assert(client->state == CLIENT_CLOSED && client->in.write_count == 0);
    if (client->session.must_detach && client->session.call == NULL) {
        save(client, MQTT_DETACH);
    }
    return !client->session.must_detach;
}
