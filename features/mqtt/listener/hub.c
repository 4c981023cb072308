/* One timer serves the deadlines of all clients, and renews the shard's lease. */
#include "features/mqtt/listener/hub.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "features/mqtt/listener/client.h"
#include "io/clock.h"
#include "io/random.h"

enum { TICK_MS = 200, HEARTBEATS_PER_LEASE = 10, CHARGE_STEP_BYTES = 256 * 1024 };
enum { RETAIN_ATTEMPT_MS = 10000, STATUS_PERIOD_MS = 10000 };

/* An idle session costs one save for so many records of others. */
enum { RECORDS_PER_SAVE = 1000 };

bool mqtt_hub_is_cut_off(const struct mqtt_hub *hub)
{
    uint64_t since_ms = hub->sessions.waiting_since_ms;
    return since_ms != 0 && clock_monotonic_ms() - since_ms > hub->lease_ms;
}

static struct memory_pool *node_pool(const struct mqtt_hub *hub, enum mqtt_pool pool)
{
    static const enum memory_use uses[POOL_COUNT] = {[POOL_INPUT] = MEMORY_INPUT,
                                                     [POOL_WRITES] = MEMORY_WORK,
                                                     [POOL_OUTPUT] = MEMORY_OUTPUT,
                                                     [POOL_SESSIONS] = MEMORY_CLIENTS};
    return mqtt_memory(hub->shard, uses[pool]);
}

static size_t used_bytes(const struct mqtt_hub *hub, enum mqtt_pool pool)
{
    return hub->pools[pool] + (pool == POOL_SESSIONS ? hub->tree.bytes : 0);
}

/* Reports the shard's use to the node's account, and takes its new limits from there. Subscriptions
 * keep their max, because few clients repeat a rejected one. */
static void update_memory(struct mqtt_hub *hub)
{
    size_t shards = (size_t)hub->shard->broker->shard_count;
    struct memory_pool *cache = mqtt_memory(hub->shard, MEMORY_CACHE);
    for (enum mqtt_pool pool = 0; pool < POOL_COUNT; pool++) {
        struct memory_pool *shared = node_pool(hub, pool);
        memory_pool_charge(shared, &hub->charged[pool], used_bytes(hub, pool));
        hub->limits[pool] =
            (pool == POOL_SESSIONS ? shared->max_bytes : memory_pool_limit(shared)) / shards;
    }
    memory_pool_charge(cache, &hub->charged_cache_bytes, hub->feeds.cache_bytes);
    hub->feeds.cache_max_bytes = memory_pool_limit(cache) / shards;
}

bool mqtt_pool_is_full(struct mqtt_hub *hub, enum mqtt_pool pool)
{
    if (used_bytes(hub, pool) > hub->charged[pool] + CHARGE_STEP_BYTES) {
        update_memory(hub);
    }
    return used_bytes(hub, pool) >= hub->limits[pool];
}

static void tick(struct shard_timer *timer)
{
    struct mqtt_hub *hub = container_of(timer, struct mqtt_hub, tick_timer);
    uint64_t now_ms = clock_monotonic_ms();
    bool is_cut_off = mqtt_hub_is_cut_off(hub);
    /* Some client has lost its session without notice. A save shows which. */
    bool has_fenced =
        hub->sessions.attached < hub->attached && list_is_empty(&hub->sessions.operations);
    bool has_status = now_ms >= hub->status_ms;
    hub->status_ms = has_status ? now_ms + STATUS_PERIOD_MS : hub->status_ms;
    assert(hub->attached >= 0);
    update_memory(hub);
    for (struct mqtt_client *client = hub->clients; client != NULL; client = client->hh.next) {
        if (is_cut_off && client->state >= CLIENT_ATTACHING) {
            mqtt_client_close(client, MQTT_UNAVAILABLE);
        } else if (has_fenced && client->session.is_attached) {
            mqtt_session_save_within(client, 0);
        }
        if (has_status) {
            mqtt_status_renew(client);
        }
        mqtt_client_tick(client, now_ms);
    }
    if (hub->attached > 0 &&
        now_ms - hub->sessions.responded_ms >= hub->lease_ms / HEARTBEATS_PER_LEASE) {
        mqtt_channel_poll(&hub->sessions);
    }
    mqtt_feeds_tick(&hub->feeds, ((int64_t)hub->attached + 1) * RECORDS_PER_SAVE);
    if (hub->scratch.capacity > HUB_READ_BYTES) {
        buffer_free(&hub->scratch);
    }
    shard_timer_set(hub->shard, timer, TICK_MS);
}

static void poll_clients(struct shard_timer *timer)
{
    struct mqtt_hub *hub = container_of(timer, struct mqtt_hub, poll_timer);
    for (struct list_link *link; (link = list_pop_front(&hub->polling)) != NULL;) {
        mqtt_client_wake(container_of(link, struct mqtt_client, polling));
    }
}

static struct mqtt_hub *new_hub(struct shard *shard)
{
    const struct broker *broker = shard->broker;
    struct mqtt_hub *hub = memory_new_zero(1, sizeof *hub);
    hub->shard = shard;
    hub->rules = &broker->mqtt->rules;
    hub->last_connection = (int64_t)random_below(INT64_MAX / 2);
    hub->max_packet_bytes = (size_t)config_int(broker->config, CONFIG_OTTLA_MQTT_MAX_PACKET_BYTES);
    hub->lease_ms = (uint64_t)config_int(broker->config, CONFIG_OTTLA_MQTT_NODE_TIMEOUT_MS);
    mqtt_channel_init(&hub->sessions, shard, hub->lease_ms / 3);
    mqtt_channel_init(&hub->lookups, shard, hub->lease_ms / 3);
    mqtt_channel_init(&hub->retains, shard, RETAIN_ATTEMPT_MS);
    hub->feeds.shard = shard;
    hub->feeds.dispatch = mqtt_dispatch;
    hub->feeds.missed = mqtt_dispatch_missed;
    hub->feeds.rewound = mqtt_dispatch_rewound;
    hub->status_ms = clock_monotonic_ms() + STATUS_PERIOD_MS;
    update_memory(hub);
    mqtt_feeds_init(&hub->feeds);
    list_init(&hub->polling);
    hub->poll_timer.run = poll_clients;
    hub->tick_timer.run = tick;
    shard_timer_set(shard, &hub->tick_timer, TICK_MS);
    return hub;
}

void mqtt_hub_accept(struct shard *shard, const struct listener *listener, int fd,
                     const char *address)
{
    struct mqtt_local *local = mqtt_local(shard);
    static_assert(offsetof(struct mqtt_endpoint, listener) == 0, "an endpoint is its listener");
    assert(!local->is_stopped);
    if (local->hub == NULL) {
        local->hub = new_hub(shard);
    }
    mqtt_client_open(local->hub, (const struct mqtt_endpoint *)listener, fd, address);
}

bool mqtt_hub_close_connection(struct shard *shard, int64_t connection, enum mqtt_reason reason)
{
    struct mqtt_hub *hub = mqtt_local(shard)->hub;
    struct mqtt_client *client = NULL;
    if (hub != NULL) {
        HASH_FIND(hh, hub->clients, &connection, sizeof connection, client);
    }
    if (client != NULL) {
        mqtt_client_evict(client, reason);
    }
    return client != NULL;
}

void mqtt_hub_drain(struct mqtt_hub *hub)
{
    bool is_stopped = mqtt_local(hub->shard)->is_stopped;
    for (struct mqtt_client *client = hub->clients; client != NULL; client = client->hh.next) {
        if (is_stopped) {
            mqtt_client_close(client, MQTT_SHUTTING_DOWN);
            mqtt_socket_close(client);
        } else {
            mqtt_client_evict(client, MQTT_SHUTTING_DOWN);
        }
    }
    if (is_stopped) {
        mqtt_channel_poll(&hub->sessions);
        mqtt_channel_poll(&hub->retains);
        mqtt_channel_poll(&hub->lookups);
    }
}

void mqtt_hub_free(struct mqtt_hub *hub)
{
    if (hub != NULL) {
        assert(hub->clients != NULL || hub->pools[POOL_SESSIONS] + hub->pools[POOL_WRITES] == 0);
        shard_timer_stop(&hub->tick_timer);
        shard_timer_stop(&hub->poll_timer);
        mqtt_feeds_free(&hub->feeds);
        buffer_free(&hub->scratch);
        free(hub);
    }
}
