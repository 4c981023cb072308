/* The $SYS topics of this node, under Mosquitto's names. They have QoS 0, and are no records. */
#include <inttypes.h>

#include "features/mqtt/listener/client.h"
#include "broker/version.h"
#include "io/clock.h"
#include "protocol/mqtt/topic.h"

enum { VERSION = MQTT_METRICS, UPTIME };

static const struct {
    const char *topic;
    int value; /* a metric, or one of the above */
} topics[] = {
    {"$SYS/broker/version", VERSION},
    {"$SYS/broker/uptime", UPTIME},
    {"$SYS/broker/clients/connected", MQTT_METRIC_CLIENTS},
    {"$SYS/broker/clients/active", MQTT_METRIC_CLIENTS},
    {"$SYS/broker/subscriptions/count", MQTT_METRIC_SUBSCRIPTIONS},
    {"$SYS/broker/messages/received", MQTT_METRIC_RECEIVED},
    {"$SYS/broker/messages/sent", MQTT_METRIC_SENT},
    {"$SYS/broker/publish/messages/received", MQTT_METRIC_RECEIVED},
    {"$SYS/broker/publish/messages/sent", MQTT_METRIC_SENT},
    {"$SYS/broker/publish/messages/dropped", MQTT_METRIC_REJECTED},
};

enum { TOPIC_COUNT = sizeof topics / sizeof *topics };

bool mqtt_status_is_wanted(const struct mqtt_subscription *subscription)
{
    return view_starts_with(subscription->item.filter, VIEW_LITERAL("$SYS/"));
}

static void make_due(struct mqtt_subscription *subscription, bool is_new)
{
    if (mqtt_status_is_wanted(subscription) && (is_new || subscription->status_left == 0)) {
        subscription->status_left = TOPIC_COUNT;
        subscription->is_status_new = is_new;
        subscription->client->out.is_status_due = true;
    }
}

void mqtt_status_start(struct mqtt_subscription *subscription)
{
    make_due(subscription, true);
}

void mqtt_status_renew(struct mqtt_client *client)
{
    if (client->out.has_status) {
        LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
            make_due(at, false);
        }
        mqtt_client_wake(client);
    }
}

static struct view format(const struct broker *broker, int value, struct arena *arena)
{
    uint64_t uptime_s = (clock_monotonic_ms() - broker->mqtt->started_ms) / 1000;
    return value == VERSION  ? VIEW_LITERAL("ottla version " OTTLA_VERSION)
           : value == UPTIME ? arena_format(arena, "%" PRIu64 " seconds", uptime_s)
                             : arena_format(arena, "%" PRId64, mqtt_total(broker, value));
}

/* False if there is no room. */
static bool send_topic(struct mqtt_client *client, struct mqtt_subscription *subscription,
                       int index)
{
    struct mqtt_message message = mqtt_message_default;
    struct arena arena;
    message.topic = view_text(topics[index].topic);
    if (!mqtt_filter_covers(subscription->pattern, message.topic)) {
        return true;
    }
    arena_init(&arena, SIZE_MAX);
    message.payload = format(client->hub->shard->broker, topics[index].value, &arena);
    message.retain = true;
    subscription->next_match = NULL;
    bool is_sent = mqtt_deliver(client, &message, subscription,
                                subscription->is_status_new ? FROM_RETAINED : FROM_LOG);
    arena_free(&arena);
    return is_sent;
}

void mqtt_status_run(struct mqtt_client *client)
{
    if (!client->out.is_status_due) {
        return;
    }
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        for (; at->status_left > 0; at->status_left--) {
            if (!send_topic(client, at, TOPIC_COUNT - at->status_left)) {
                return;
            }
        }
    }
    client->out.is_status_due = false;
}
