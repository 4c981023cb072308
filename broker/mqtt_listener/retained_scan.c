/* Sends the retained messages of new subscriptions, one page at a time and in the order of the
 * subscriptions. Messages from the log wait meanwhile, so an old value never follows a new one. */
#include <assert.h>

#include "base/memory.h"
#include "broker/mqtt_listener/client.h"
#include "protocol/mqtt/topic.h"

struct retained_scan {
    struct mqtt_operation lookup;
    struct mqtt_client *client;
    struct buffer after;
    size_t needed_bytes; /* of the message that did not fit */
    bool awaits_window;
};

static struct mqtt_subscription *current(const struct mqtt_client *client)
{
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (at->item.needs_retained) {
            return at;
        }
    }
    return NULL;
}

bool mqtt_scan_is_waiting(const struct mqtt_client *client)
{
    return client->out.scan != NULL && mqtt_operation_is_pending(&client->out.scan->lookup);
}

struct view mqtt_scan_position(const struct mqtt_client *client)
{
    return client->out.scan != NULL ? buffer_view(&client->out.scan->after) : VIEW_EMPTY;
}

void mqtt_scan_set_position(struct mqtt_client *client, struct view topic)
{
    struct retained_scan *scan = client->out.scan;
    assert(!mqtt_scan_is_waiting(client));
    if (topic.data != NULL) {
        scan = scan != NULL ? scan : memory_new_zero(1, sizeof *scan);
        scan->client = client;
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
        if (subscription == current(client)) {
            mqtt_scan_set_position(client, VIEW_NULL);
        }
    }
    subscription->item.needs_retained = is_needed;
    client->session.has_new_subscriptions = true;
    if (is_needed) {
        client->out.pending_scans++;
        list_remove(&subscription->link);
        list_push_back(&client->subscriptions, &subscription->link);
    }
}

/* A message that the subscription will read from the log is not sent twice. */
static bool is_due(struct mqtt_client *client, const struct mqtt_subscription *subscription,
                   const struct mqtt_message *message)
{
    const struct mqtt_feed *feed =
        mqtt_feeds_find(&client->hub->feeds, message->topic_id, message->partition);
    bool is_ahead = feed != NULL &&
                    feed->topic == mqtt_rules_topic(client->hub->rules, message->topic) &&
                    message->offset >= mqtt_backlog_position(client, feed) &&
                    message->offset >= mqtt_subscription_start(subscription, message);
    bool is_local =
        (subscription->item.options & MQTT_NO_LOCAL) && view_equal(message->client_id, client->id);
    return !is_ahead && !is_local && mqtt_may_publish(client->hub->shard, message, NULL);
}

static void looked_up(struct mqtt_operation *lookup,
                      const struct mqtt_state_response_result *result)
{
    struct retained_scan *scan = container_of(lookup, struct retained_scan, lookup);
    struct mqtt_client *client = scan->client;
    struct mqtt_subscription *subscription = current(client);
    assert(subscription != NULL && client->callbacks > 0);
    client->callbacks--;
    mqtt_client_wake(client);
    if (result->reason != MQTT_OK || client->state != CLIENT_ACTIVE) {
        mqtt_client_close(client, MQTT_UNAVAILABLE);
        return;
    }
    subscription->next_match = NULL;
    for (int32_t i = 0; i < result->items_count; i++) {
        struct mqtt_message message;
        mqtt_data_decode(&mqtt_message_type, result->items[i].value, NULL, &message);
        if (mqtt_topic_is_valid(message.topic) && is_due(client, subscription, &message) &&
            !mqtt_deliver(client, &message, subscription, FROM_RETAINED)) {
            scan->needed_bytes = result->items[i].value.length;
            scan->awaits_window = mqtt_delivery_credit(client) == 0;
            return;
        }
        mqtt_scan_set_position(client, message.topic);
    }
    if (result->body.data != NULL) {
        mqtt_scan_set_position(client, result->body);
    } else {
        mqtt_scan_mark(subscription, false);
        mqtt_scan_run(client);
    }
}

bool mqtt_scan_run(struct mqtt_client *client)
{
    if (client->out.pending_scans == 0) {
        return true;
    }
    if (client->out.scan == NULL) {
        mqtt_scan_set_position(client, VIEW_EMPTY);
    }
    struct retained_scan *scan = client->out.scan;
    uint32_t credit = mqtt_delivery_credit(client);
    if (mqtt_scan_is_waiting(client) || (scan->awaits_window && credit == 0) ||
        !mqtt_delivery_has_room(client, scan->needed_bytes)) {
        return false;
    }
    const struct mqtt_subscription *subscription = current(client);
    assert(subscription != NULL);
    scan->lookup.request = (struct mqtt_state_request_operation){
        .kind = MQTT_LOOKUP,
        .name = subscription->pattern,
        .body = buffer_view(&scan->after),
        .limit = subscription->item.options & MQTT_QOS_MASK ? (int32_t)credit + 2 : 0};
    scan->lookup.done = looked_up;
    scan->needed_bytes = 0;
    scan->awaits_window = false;
    client->callbacks++;
    mqtt_channel_add(&client->hub->lookups, &scan->lookup);
    return false;
}
