/* Sends the retained messages of new subscriptions, one page at a time and in the order of the
 * subscriptions. The backlog goes first and later messages wait, so an old value never follows a
 * new one. */
#include <assert.h>

#include "base/memory.h"
#include "features/mqtt/listener/client.h"
#include "protocol/mqtt/topic.h"

enum { MAX_LOOKUPS = 256 };

struct retained_scan {
    struct buffer after;
    size_t needed_bytes; /* of the message that did not fit */
    bool awaits_window;
};

/* The lookups of consecutive subscriptions. Those after an unfinished one are repeated. */
struct lookups {
    struct mqtt_client *client;
    uint32_t pending;
    bool is_cut_short;
    struct lookup {
        struct mqtt_operation operation;
        struct lookups *batch;
    } items[];
};

/* There must be one. */
static struct mqtt_subscription *next_pending(struct mqtt_subscription *at)
{
    do {
        assert(at->link.next != &at->client->subscriptions.head);
        at = container_of(at->link.next, struct mqtt_subscription, link);
    } while (!at->item.needs_retained);
    return at;
}

bool mqtt_scan_is_waiting(const struct mqtt_client *client)
{
    return client->out.is_looking_up;
}

struct view mqtt_scan_position(const struct mqtt_client *client)
{
    return client->out.scan != NULL ? buffer_view(&client->out.scan->after) : VIEW_EMPTY;
}

void mqtt_scan_set_position(struct mqtt_client *client, struct view topic)
{
    struct retained_scan *scan = client->out.scan;
    if (topic.data != NULL) {
        scan = scan != NULL ? scan : memory_new_zero(1, sizeof *scan);
        scan->after.length = 0;
        buffer_append(&scan->after, topic.data, topic.length);
    } else if (scan != NULL) {
        buffer_free(&scan->after);
        memory_free(scan);
        scan = NULL;
    }
    client->out.scan = scan;
}

void mqtt_scan_mark(struct mqtt_subscription *subscription, bool is_needed)
{
    struct mqtt_client *client = subscription->client;
    if (subscription->item.needs_retained) {
        assert(client->out.pending_scans > 0);
        client->out.pending_scans--;
        if (subscription == client->out.scanning) {
            client->out.scanning =
                client->out.pending_scans > 0 ? next_pending(subscription) : NULL;
            mqtt_scan_set_position(client, VIEW_NULL);
        }
    }
    subscription->item.needs_retained = is_needed;
    mqtt_subscription_touch(subscription);
    /* A long list is not stored again for each window, so a crash repeats its retained messages. */
    if (!is_needed && client->out.pending_scans > 0 && client->stored_bytes > HUB_SMALL_BYTES) {
        client->session.has_stale_marks = true;
    } else {
        client->session.has_new_subscriptions = true;
    }
    if (is_needed) {
        if (client->out.pending_scans++ == 0) {
            client->out.scanning = subscription;
        }
        list_remove(&subscription->link);
        list_push_back(&client->subscriptions, &subscription->link);
    }
}

/* A message that the subscription will read from the log is not sent twice. */
static bool is_due(struct mqtt_client *client, const struct mqtt_subscription *subscription,
                   const struct mqtt_message *message)
{
    bool is_local =
        (subscription->item.options & MQTT_NO_LOCAL) && view_equal(message->client_id, client->id);
    return !mqtt_backlog_has(subscription, message) && !is_local &&
           mqtt_may_publish(client->hub->shard, message, NULL);
}

/* Returns whether the subscription has all its messages now. */
static bool send_page(struct mqtt_client *client, const struct mqtt_state_response_result *result)
{
    struct mqtt_subscription *subscription = client->out.scanning;
    if (client->out.scan == NULL) {
        mqtt_scan_set_position(client, VIEW_EMPTY);
    }
    struct retained_scan *scan = client->out.scan;
    assert(subscription != NULL && scan != NULL);
    subscription->next_match = NULL;
    for (int32_t i = 0; i < result->items_count; i++) {
        struct mqtt_message message;
        mqtt_data_decode(&mqtt_message_type, result->items[i].value, NULL, &message);
        if (mqtt_topic_is_valid(message.topic) && is_due(client, subscription, &message) &&
            !mqtt_deliver(client, &message, subscription, FROM_RETAINED)) {
            scan->needed_bytes = result->items[i].value.length;
            scan->awaits_window = mqtt_delivery_credit(client) == 0;
            return false;
        }
        mqtt_scan_set_position(client, message.topic);
    }
    if (result->body.data != NULL) {
        mqtt_scan_set_position(client, result->body);
    } else {
        mqtt_scan_mark(subscription, false);
    }
    return result->body.data == NULL;
}

static void looked_up(struct mqtt_operation *operation,
                      const struct mqtt_state_response_result *result)
{
    struct lookups *batch = container_of(operation, struct lookup, operation)->batch;
    struct mqtt_client *client = batch->client;
    assert(batch->pending > 0 && client->callbacks > 0);
    mqtt_client_wake(client);
    if (result->reason != MQTT_OK) {
        mqtt_client_close(client, MQTT_UNAVAILABLE);
    }
    batch->is_cut_short =
        batch->is_cut_short || client->state != CLIENT_ACTIVE || !send_page(client, result);
    client->out.used_lookups += !batch->is_cut_short;
    if (--batch->pending == 0) {
        client->callbacks--;
        client->out.is_looking_up = false;
        if (!batch->is_cut_short) {
            mqtt_scan_run(client);
        }
        memory_free(batch);
    }
}

/* A batch is twice as large as the part of the last one that the client could take. */
static void look_up(struct mqtt_client *client, uint32_t credit)
{
    struct mqtt_outbound *out = &client->out;
    uint32_t count = out->used_lookups < MAX_LOOKUPS / 2 ? 2 * out->used_lookups + 1 : MAX_LOOKUPS;
    count = out->pending_scans < count ? out->pending_scans : count;
    struct lookups *batch = memory_new(sizeof *batch + count * sizeof *batch->items);
    struct mqtt_subscription *at = out->scanning;
    assert(count > 0);
    *batch = (struct lookups){.client = client, .pending = count};
    for (uint32_t i = 0; i < count; i++) {
        at = i > 0 ? next_pending(at) : at;
        const struct mqtt_state_request_operation request = {
            .kind = MQTT_LOOKUP,
            .name = at->pattern,
            .body = i > 0 ? VIEW_EMPTY : mqtt_scan_position(client),
            .limit = at->item.options & MQTT_QOS_MASK ? (int32_t)credit + 2 : 0};
        batch->items[i] = (struct lookup){{.request = request, .done = looked_up}, batch};
        mqtt_channel_add(&client->hub->lookups, &batch->items[i].operation);
    }
    out->used_lookups = 0;
    out->is_looking_up = true;
    client->callbacks++;
}

void mqtt_scan_run(struct mqtt_client *client)
{
    struct retained_scan fresh = {0};
    struct retained_scan *scan = client->out.scan != NULL ? client->out.scan : &fresh;
    uint32_t credit = mqtt_delivery_credit(client);
    if (client->out.pending_scans > 0 && !mqtt_scan_is_waiting(client) &&
        (!scan->awaits_window || credit > 0) &&
        mqtt_delivery_has_room(client, scan->needed_bytes)) {
        scan->needed_bytes = 0;
        scan->awaits_window = false;
        look_up(client, credit);
    }
}
