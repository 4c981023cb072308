/* A client's subscriptions. A new one starts at the heads of the feeds, once those have reached the
 * end of the log, so it gets exactly the messages that commit from then on. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/format_level.h"
#include "features/mqtt/listener/client.h"
#include "io/problems.h"
#include "protocol/mqtt/topic.h"

enum { MAX_SHARES = 32, MAX_STORED_BYTES = 1024 * 1024 };
enum { STORED_ITEM_BYTES = 16, STORED_START_BYTES = 29 };

/* So many are searched directly: in the tree, thousands of clients may share their filters. */
enum { FEW_SUBSCRIPTIONS = 16 };

/* Each part's key has the client id, and one batch may have all parts. */
enum { MAX_WHOLE_SUBSCRIPTIONS = 32, MAX_SPLIT_ID_BYTES = 1024 };

struct match {
    const struct mqtt_client *client;
    const struct mqtt_message *message;
    struct mqtt_subscription *first;
};

bool mqtt_may_read(const struct mqtt_client *client, struct view name, bool is_shared,
                   const char *action)
{
    const struct mqtt_question question = {client->user, client->id, MQTT_READ,
                                           name,         is_shared,  mqtt_client_groups(client)};
    return mqtt_may(client->hub->shard, &question, client->address, action);
}

static size_t size_of(const struct mqtt_subscriptions_item *item)
{
    return sizeof(struct mqtt_subscription) + item->filter.length +
           (size_t)item->starts_count * sizeof *item->starts;
}

static uint32_t stored_size_of(const struct mqtt_subscriptions_item *item)
{
    return STORED_ITEM_BYTES + (uint32_t)item->filter.length +
           (uint32_t)item->starts_count * STORED_START_BYTES;
}

void mqtt_subscription_touch(const struct mqtt_subscription *subscription)
{
    uint8_t *parts = subscription->client->session.changed_parts;
    uint8_t part = mqtt_part_of(subscription->item.serial);
    if (parts != NULL) {
        parts[part / 8] |= (uint8_t)(1U << part % 8);
    }
}

static struct mqtt_subscription *add(struct mqtt_client *client,
                                     const struct mqtt_subscriptions_item *item)
{
    struct mqtt_subscription *added = memory_new_zero(1, sizeof *added + item->filter.length);
    size_t starts_bytes = (size_t)item->starts_count * sizeof *item->starts;
    added->client = client;
    added->item = *item;
    added->item.filter.data = memcpy(added->filter, item->filter.data, item->filter.length);
    added->item.starts =
        starts_bytes > 0 ? memcpy(memory_new(starts_bytes), item->starts, starts_bytes) : NULL;
    added->pattern = mqtt_filter_pattern(added->item.filter);
    assert(added->pattern.length > 0);
    added->topics = mqtt_rules_topics(client->hub->rules, added->pattern);
    if (mqtt_filter_is_shared(item->filter)) {
        added->share = mqtt_share_new();
        client->share_count++;
        client->session.has_shared = true;
    } else {
        client->has_starts |= item->starts_count > 0;
        added->offline_qos = (int8_t)(item->options & MQTT_QOS_MASK);
    }
    filter_tree_add(&client->hub->tree, added->pattern, &added->entry);
    list_push_back(&client->subscriptions, &added->link);
    client->subscription_count++;
    client->subscription_bytes += size_of(item);
    client->stored_bytes += stored_size_of(item);
    client->out.pending_scans += item->needs_retained;
    if (item->needs_retained && client->out.scanning == NULL) {
        client->out.scanning = added;
    }
    client->out.has_status |= mqtt_status_is_wanted(added);
    client->last_serial = item->serial > client->last_serial ? item->serial : client->last_serial;
    mqtt_count(client->hub->shard, MQTT_METRIC_SUBSCRIPTIONS, 1);
    mqtt_client_account(client);
    return added;
}

static void drop(struct mqtt_client *client, struct mqtt_subscription *subscription)
{
    assert(client->subscription_count > 0 && subscription->client == client);
    mqtt_scan_mark(subscription, false);
    filter_tree_remove(&client->hub->tree, &subscription->entry);
    list_remove(&subscription->link);
    client->subscription_count--;
    client->subscription_bytes -= size_of(&subscription->item);
    client->stored_bytes -= stored_size_of(&subscription->item);
    client->share_count -= subscription->share != NULL;
    mqtt_count(client->hub->shard, MQTT_METRIC_SUBSCRIPTIONS, -1);
    mqtt_share_free(subscription->share);
    free(subscription->item.starts);
    free(subscription);
}

static void hold_topics(struct mqtt_client *client)
{
    uint64_t topics = 0;
    client->own_topics = 0;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): drop unlinks an item before it frees it */
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        topics |= at->topics;
        client->own_topics |= at->share == NULL ? at->topics : 0;
    }
    mqtt_backlog_prune(client);
    mqtt_feeds_hold(&client->hub->feeds, &client->held_topics, topics);
}

static struct mqtt_subscription *find_in_tree(const struct mqtt_client *client, struct view filter)
{
    const struct list *entries = filter_tree_find(&client->hub->tree, mqtt_filter_pattern(filter));
    if (entries != NULL) {
        LIST_EACH(struct mqtt_subscription, at, entries, entry.link) {
            if (at->client == client && view_equal(at->item.filter, filter)) {
                return at;
            }
        }
    }
    return NULL;
}

static struct mqtt_subscription *find(const struct mqtt_client *client, struct view filter)
{
    if (client->subscription_count > FEW_SUBSCRIPTIONS) {
        return find_in_tree(client, filter);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): drop unlinks an item before it frees it */
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (view_equal(at->item.filter, filter)) {
            return at;
        }
    }
    return NULL;
}

/* The limit that allows no further subscription, or null. */
static const char *reached_limit(const struct mqtt_client *client, bool is_shared)
{
    const struct config *config = client->hub->shard->broker->config;
    if (client->subscription_count >=
        (uint32_t)config_int(config, CONFIG_OTTLA_MQTT_MAX_SUBSCRIPTIONS)) {
        return "ottla.mqtt.max.subscriptions is reached";
    }
    if (client->stored_bytes >= MAX_STORED_BYTES) {
        return "its subscriptions take 1 MiB";
    }
    if (is_shared && client->share_count >= MAX_SHARES) {
        return "it has 32 shared subscriptions";
    }
    return mqtt_pool_is_full(client->hub, POOL_SESSIONS)
               ? "subscriptions take 1/16 of ottla.memory.bytes"
               : NULL;
}

/* Null at a limit. Starts are needed where the client is behind, and for a new group. */
static struct mqtt_subscription *add_new(struct mqtt_client *client, struct view filter)
{
    struct mqtt_hub *hub = client->hub;
    bool is_shared = mqtt_filter_is_shared(filter);
    uint64_t topics = mqtt_rules_topics(hub->rules, mqtt_filter_pattern(filter));
    struct mqtt_subscriptions_item item = {.filter = filter, .serial = client->last_serial + 1};
    const char *limit = reached_limit(client, is_shared);
    if (limit != NULL) {
        problem_note(PROBLEM_MQTT_REJECTED, ABOUT(.subject = client->id),
                     "MQTT client \"%.*s\" cannot subscribe: %s. The filter is \"%.*s\".",
                     VIEW_PRINT(client->id), limit, VIEW_PRINT(filter));
        return NULL;
    }
    hub->scratch.length = 0;
    for (struct mqtt_feed *feed = NULL;
         (feed = mqtt_feeds_next(&hub->feeds, topics, feed)) != NULL;) {
        const struct mqtt_subscriptions_start start = {feed->topic_id, feed->partition, feed->head,
                                                       feed->tail_epoch};
        assert(feed->head >= 0);
        if (is_shared || mqtt_backlog_position(client, feed) < feed->head) {
            buffer_append(&hub->scratch, &start, sizeof start);
            item.starts_count++;
        }
    }
    item.starts = (void *)hub->scratch.data;
    return add(client, &item);
}

/* The granted QoS, or an error. */
static uint8_t subscribe(struct mqtt_client *client, struct view filter, uint8_t options,
                         uint32_t identifier)
{
    if (!mqtt_may_read(client, mqtt_filter_pattern(filter), mqtt_filter_is_shared(filter),
                       "MqttSubscribe")) {
        return MQTT_NOT_AUTHORIZED;
    }
    struct mqtt_subscription *subscription = find(client, filter);
    bool gets_retained = !(options & MQTT_RETAINED_NEVER) &&
                         (subscription == NULL || !(options & MQTT_RETAINED_IF_NEW));
    subscription = subscription != NULL ? subscription : add_new(client, filter);
    if (subscription == NULL) {
        return MQTT_QUOTA_EXCEEDED;
    }
    if (client->is_bridge && subscription->share == NULL) { /* or its messages would circle */
        options |= MQTT_NO_LOCAL | MQTT_RETAIN_AS_PUBLISHED;
    }
    subscription->item.options = (int8_t)options;
    subscription->item.identifier = identifier;
    mqtt_subscription_touch(subscription);
    if (gets_retained && subscription->share == NULL) {
        mqtt_scan_mark(subscription, true);
        mqtt_status_start(subscription);
    }
    return options & MQTT_QOS_MASK;
}

static void respond(struct mqtt_client *client, enum mqtt_type type, uint16_t id,
                    struct buffer *reasons)
{
    size_t before = client->socket.output.length;
    assert(reasons->length > 0);
    hold_topics(client);
    client->session.has_new_subscriptions = true;
    mqtt_session_changed(client);
    mqtt_put_suback(&client->socket.output, client->version, type, id, buffer_view(reasons));
    buffer_free(reasons);
    if (client->socket.output.length - before > client->out.max_packet_bytes) {
        client->socket.output.length = before;
        mqtt_client_close(client, MQTT_TOO_LARGE);
    }
}

bool mqtt_handle_subscribe(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    struct mqtt_hub *hub = client->hub;
    uint64_t topics = 0;
    uint8_t options;
    for (struct view rest = packet->payload; rest.length > 0;) {
        struct view pattern = mqtt_filter_pattern(mqtt_next_filter(&rest, &options));
        topics |= mqtt_may_read(client, pattern, false, NULL)
                      ? mqtt_rules_topics(hub->rules, pattern)
                      : 0;
    }
    mqtt_feeds_hold(&hub->feeds, &client->held_topics, client->held_topics | topics);
    if (!mqtt_feeds_sync(&hub->feeds, topics, &client->barrier, &client->out.waiter)) {
        return false;
    }
    mqtt_backlog_fence(client);
    struct buffer reasons = {0};
    uint32_t identifier =
        (uint32_t)mqtt_property_number(packet->properties, MQTT_SUBSCRIPTION_ID, 0);
    for (struct view rest = packet->payload; rest.length > 0;) {
        struct view filter = mqtt_next_filter(&rest, &options);
        *buffer_extend(&reasons, 1) = subscribe(client, filter, options, identifier);
    }
    respond(client, MQTT_SUBACK, packet->id, &reasons);
    if (client->out.pending_scans > 0 && mqtt_backlog_run(client)) {
        mqtt_scan_run(client); /* before the client's next packet can change a retained message */
    }
    return true;
}

bool mqtt_handle_unsubscribe(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    struct buffer reasons = {0};
    assert(!mqtt_scan_is_waiting(client));
    if (client->share_count > 0 && !mqtt_session_await(client)) {
        return false; /* the group must first learn which entries this member has taken */
    }
    for (struct view rest = packet->payload; rest.length > 0;) {
        struct mqtt_subscription *subscription = find(client, mqtt_next_filter(&rest, NULL));
        *buffer_extend(&reasons, 1) = subscription != NULL ? MQTT_OK : MQTT_NO_SUBSCRIPTION;
        if (subscription != NULL) {
            drop(client, subscription);
        }
    }
    respond(client, MQTT_UNSUBACK, packet->id, &reasons);
    return true;
}

void mqtt_subscriptions_restore(struct mqtt_client *client, struct view stored)
{
    struct mqtt_subscriptions all;
    struct arena arena;
    assert(client->subscription_count == 0);
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_subscriptions_type, stored, &arena, &all);
    for (int32_t i = 0; i < all.items_count; i++) {
        if (mqtt_filter_is_valid(all.items[i].filter)) {
            add(client, &all.items[i]);
        }
    }
    arena_free(&arena);
    hold_topics(client);
}

/* The first save in parts has all of them, because the stored list may have either form. */
void mqtt_subscriptions_encode(struct mqtt_client *client, struct arena *arena,
                               struct mqtt_state_request_operation *request)
{
    uint8_t *parts = client->session.changed_parts;
    if (parts == NULL && client->subscription_count > MAX_WHOLE_SUBSCRIPTIONS &&
        client->id.length <= MAX_SPLIT_ID_BYTES &&
        client->hub->shard->metadata->cluster->format_level >= FORMAT_LEVEL_MQTT_PARTS) {
        parts = client->session.changed_parts =
            memset(memory_new(MQTT_PARTS / 8), 0xff, MQTT_PARTS / 8);
    }
    struct buffer items = {0};
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (parts == NULL || mqtt_has_part(parts, mqtt_part_of(at->item.serial))) {
            buffer_append(&items, &at->item, sizeof at->item);
        }
    }
    const struct mqtt_subscriptions all = {(void *)items.data,
                                           (int32_t)(items.length / sizeof *all.items)};
    request->subscriptions =
        arena_copy(arena, mqtt_data_encode(&mqtt_subscriptions_type, &all, &client->hub->scratch));
    buffer_free(&items);
    if (parts != NULL) {
        request->parts = arena_copy(arena, (struct view){parts, MQTT_PARTS / 8});
        memset(parts, 0, MQTT_PARTS / 8);
    }
}

/* A list in parts is restored in the order of its serials. */
bool mqtt_subscriptions_keep_scan(const struct mqtt_client *client)
{
    const struct mqtt_subscription *scanning = client->out.scanning;
    if (scanning != NULL && client->session.changed_parts != NULL) {
        LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
            if (at->item.needs_retained && at->item.serial < scanning->item.serial) {
                return false;
            }
        }
    }
    return true;
}

void mqtt_subscriptions_free(struct mqtt_client *client)
{
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        drop(client, at);
    }
    hold_topics(client);
    free(client->session.changed_parts);
    client->session.changed_parts = NULL;
    assert(client->subscription_bytes == 0 && list_is_empty(&client->out.cursors));
}

void mqtt_subscriptions_drop_starts(struct mqtt_client *client)
{
    if (!client->has_starts) {
        return;
    }
    client->has_starts = false;
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (at->share == NULL && at->item.starts_count > 0) {
            mqtt_subscription_touch(at);
            client->subscription_bytes -= (size_t)at->item.starts_count * sizeof *at->item.starts;
            client->stored_bytes -= (uint32_t)at->item.starts_count * STORED_START_BYTES;
            free(at->item.starts);
            at->item.starts = NULL;
            at->item.starts_count = 0;
        }
    }
}

static void add_match(void *context, struct filter_entry *entry)
{
    struct match *match = context;
    struct mqtt_subscription *at = container_of(entry, struct mqtt_subscription, entry);
    if (at->client == match->client && at->share == NULL &&
        mqtt_subscription_wants(&at->item, at->client->id, match->message)) {
        at->next_match = match->first;
        match->first = at;
    }
}

struct mqtt_subscription *mqtt_subscriptions_match(struct mqtt_client *client,
                                                   const struct mqtt_message *message)
{
    struct match match = {client, message};
    if (client->subscription_count > FEW_SUBSCRIPTIONS) {
        filter_tree_match(&client->hub->tree, message->topic, add_match, &match);
        return match.first;
    }
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (mqtt_filter_covers(at->pattern, message->topic)) {
            add_match(&match, &at->entry);
        }
    }
    return match.first;
}
