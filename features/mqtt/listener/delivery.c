/* Messages to a client, and their acknowledgements. An unacknowledged delivery is only a packet id
 * and an offset: its message is read from the log again when the session resumes. */
#include <assert.h>
#include <string.h>

#include "base/memory.h"
#include "features/mqtt/listener/client.h"
#include "io/clock.h"
#include "io/problems.h"

enum { MAX_BUFFERED_BYTES = 64 * 1024, MAX_ALIASED_BYTES = 256, ACK_SAVE_MS = 200 };
enum { NEAR_RECORDS = 32 };

static uint32_t count_of(const struct mqtt_outbound *out)
{
    return (uint32_t)(out->deliveries.length / sizeof(struct mqtt_progress_delivery));
}

static struct mqtt_progress_delivery *delivery_at(const struct mqtt_outbound *out, uint32_t index)
{
    assert(index < count_of(out));
    return (struct mqtt_progress_delivery *)(void *)out->deliveries.data + index;
}

/* The count if there is none. */
static uint32_t index_of(const struct mqtt_outbound *out, uint16_t id)
{
    uint32_t index = 0;
    while (index < count_of(out) && delivery_at(out, index)->packet_id != id) {
        index++;
    }
    return index;
}

static void remove_at(struct mqtt_outbound *out, uint32_t index)
{
    struct mqtt_progress_delivery *delivery = delivery_at(out, index);
    memmove(delivery, delivery + 1, (count_of(out) - index - 1) * sizeof *delivery);
    out->deliveries.length -= sizeof *delivery;
    out->sent -= index < out->sent;
    if (out->deliveries.length == 0) {
        buffer_free(&out->deliveries);
    }
}

static void give_up(struct mqtt_outbound *out, uint32_t index)
{
    struct mqtt_progress_delivery *delivery = delivery_at(out, index);
    if (delivery->qos == 2 && delivery->state == MQTT_SENT) {
        delivery->state = MQTT_RELEASED; /* the client may hold its packet id */
    } else {
        remove_at(out, index);
    }
}

static uint16_t next_packet_id(struct mqtt_outbound *out)
{
    assert(out->sent < out->window);
    do {
        out->last_packet_id++;
    } while (out->last_packet_id == 0 || index_of(out, out->last_packet_id) < count_of(out));
    return out->last_packet_id;
}

uint32_t mqtt_delivery_credit(const struct mqtt_client *client)
{
    return client->out.window > count_of(&client->out) ? client->out.window - count_of(&client->out)
                                                       : 0;
}

bool mqtt_delivery_is_open(const struct mqtt_client *client)
{
    const struct mqtt_socket *socket = &client->socket;
    return client->state == CLIENT_ACTIVE && client->eviction == MQTT_OK && !socket->has_ended &&
           !socket->is_broken && socket->stalled_ms == 0 && client->output_resume_ms == 0;
}

bool mqtt_delivery_has_room(struct mqtt_client *client, size_t bytes)
{
    size_t buffered = client->socket.output.length;
    if (!mqtt_delivery_is_open(client) || client->session.is_awaited) {
        return false;
    }
    if (mqtt_pool_is_full(client->hub, POOL_OUTPUT) ? buffered + bytes <= HUB_SMALL_BYTES
                                                    : buffered < MAX_BUFFERED_BYTES) {
        return true;
    }
    if (buffered == 0) {
        mqtt_client_poll(client);
    } else if (!mqtt_session_holds_output(client)) {
        mqtt_client_yield(client);
    }
    return false;
}

/* The slot that has the topic or is free for it, or null. The first topics keep their aliases. */
static char **alias_of(struct mqtt_outbound *out, struct view topic)
{
    assert(out->max_aliases <= CLIENT_MAX_ALIASES);
    for (int i = 0; i < out->max_aliases && topic.length <= MAX_ALIASED_BYTES; i++) {
        if (out->aliases == NULL) {
            out->aliases = memory_new_zero(CLIENT_MAX_ALIASES, sizeof(char *));
        }
        if (out->aliases[i] == NULL || view_is(topic, out->aliases[i])) {
            return &out->aliases[i];
        }
    }
    return NULL;
}

static int64_t seconds_left(const struct mqtt_message *message)
{
    return message->expiry_seconds < 0 ? -1 : mqtt_message_seconds_left(message, clock_wall_ms());
}

static void put_properties(struct buffer *out, const struct mqtt_message *message,
                           const struct mqtt_subscription *matches)
{
    buffer_append(out, message->properties.data, message->properties.length);
    if (message->expiry_seconds >= 0) {
        mqtt_put_number(out, MQTT_MESSAGE_EXPIRY,
                        message->expiry_seconds > 0 ? (uint32_t)seconds_left(message) : 0);
    }
    for (; matches != NULL; matches = matches->next_match) {
        if (matches->item.identifier != 0) {
            mqtt_put_number(out, MQTT_SUBSCRIPTION_ID, matches->item.identifier);
        }
    }
}

static void skip(const struct mqtt_client *client, const struct mqtt_message *message,
                 const char *cause)
{
    mqtt_count(client->hub->shard, MQTT_METRIC_SKIPPED, 1);
    problem_note(PROBLEM_MQTT_REJECTED, ABOUT(.subject = client->id),
                 "MQTT client \"%.*s\" skips a message of topic \"%.*s\": %s.",
                 VIEW_PRINT(client->id), VIEW_PRINT(message->topic), cause);
}

/* False if the message is skipped: it is expired, denied, or too large for the client. */
static bool transmit(struct mqtt_client *client, const struct mqtt_message *message,
                     const struct mqtt_subscription *matches,
                     struct mqtt_progress_delivery *delivery)
{
    enum { MAX_OVERHEAD_BYTES = 16 };
    struct buffer *output = &client->socket.output;
    struct buffer *properties = &client->hub->scratch;
    bool is_duplicate = delivery->state == MQTT_SENT;
    size_t before = output->length;
    assert(delivery->state != MQTT_RELEASED);
    if (!is_duplicate && seconds_left(message) == 0) {
        return false;
    }
    if (!mqtt_may_read(client, message->topic, false, NULL)) {
        if (!client->out.was_denied) { /* a rule may hide busy topics on purpose */
            skip(client, message, "it may not read it. Further ones are only counted");
        } else {
            mqtt_count(client->hub->shard, MQTT_METRIC_SKIPPED, 1);
        }
        client->out.was_denied = true;
        return false;
    }
    properties->length = 0;
    if (client->version == MQTT_5) {
        put_properties(properties, message, matches);
    }
    bool fits =
        message->topic.length + message->payload.length + properties->length + MAX_OVERHEAD_BYTES <=
        client->out.max_packet_bytes;
    char **alias = fits ? alias_of(&client->out, message->topic) : NULL;
    if (alias != NULL) {
        mqtt_put_number(properties, MQTT_ALIAS, (uint32_t)(alias - client->out.aliases) + 1);
    }
    if (!is_duplicate && delivery->qos > 0) {
        delivery->packet_id = next_packet_id(&client->out);
    }
    const struct mqtt_packet packet = {.version = client->version,
                                       .qos = (uint8_t)delivery->qos,
                                       .retain = delivery->retain,
                                       .id = delivery->packet_id,
                                       .topic = alias != NULL && *alias != NULL ? VIEW_EMPTY
                                                                                : message->topic,
                                       .payload = message->payload,
                                       .properties = buffer_view(properties)};
    mqtt_put_publish(output, &packet, is_duplicate);
    if (output->length - before > client->out.max_packet_bytes) {
        output->length = before;
        skip(client, message, "it exceeds the client's Maximum Packet Size");
        return false;
    }
    if (alias != NULL && *alias == NULL) {
        *alias = view_copy_text(message->topic);
    }
    delivery->state = MQTT_SENT;
    client->charged[POOL_OUTPUT] += output->length - before;
    client->hub->pools[POOL_OUTPUT] += output->length - before;
    mqtt_count(client->hub->shard, MQTT_METRIC_SENT, 1);
    mqtt_client_charge(client, QUOTA_FETCH, (double)(output->length - before));
    return true;
}

static bool has_room_for(struct mqtt_client *client, const struct mqtt_message *message)
{
    return mqtt_delivery_has_room(client, message->topic.length + message->payload.length +
                                              message->properties.length);
}

int8_t mqtt_delivery_qos(const struct mqtt_message *message,
                         const struct mqtt_subscription *matches, enum mqtt_origin origin)
{
    int max = 0;
    for (const struct mqtt_subscription *at = matches; at != NULL; at = at->next_match) {
        int qos = origin == FROM_OFFLINE_LOG ? at->offline_qos : at->item.options & MQTT_QOS_MASK;
        max = qos > max ? qos : max;
    }
    return (int8_t)(message->qos < max ? message->qos : max);
}

bool mqtt_deliver(struct mqtt_client *client, const struct mqtt_message *message,
                  const struct mqtt_subscription *matches, enum mqtt_origin origin)
{
    struct mqtt_outbound *out = &client->out;
    assert(matches != NULL);
    struct mqtt_progress_delivery delivery = {
        .topic_id = message->topic_id,
        .partition = message->partition,
        .offset = message->offset,
        .tail_epoch = message->tail_epoch,
        .subscription = origin == FROM_RETAINED ? matches->item.serial : 0,
        .retain = origin == FROM_RETAINED};
    for (const struct mqtt_subscription *at = matches; at != NULL; at = at->next_match) {
        delivery.retain |= message->retain && (at->item.options & MQTT_RETAIN_AS_PUBLISHED);
    }
    delivery.qos = mqtt_delivery_qos(message, matches, origin);
    if (delivery.qos == 0 && origin == FROM_OFFLINE_LOG) {
        return true; /* it may have been sent before a crash */
    }
    if (out->sent < count_of(out) || (delivery.qos > 0 && out->sent >= out->window) ||
        !has_room_for(client, message)) {
        return false;
    }
    if (transmit(client, message, matches, &delivery) && delivery.qos > 0) {
        buffer_append(&out->deliveries, &delivery, sizeof delivery);
        out->sent++;
        mqtt_session_changed(client);
    }
    return true;
}

static struct mqtt_subscription *subscription_of(const struct mqtt_client *client, uint32_t serial)
{
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (at->item.serial == serial) {
            at->next_match = NULL;
            return at;
        }
    }
    return NULL;
}

/* `message` is null if the log no longer has it. */
static void send_queued(struct mqtt_client *client, const struct mqtt_message *message)
{
    struct mqtt_outbound *out = &client->out;
    struct mqtt_progress_delivery *delivery = delivery_at(out, out->sent);
    struct mqtt_subscription *own = subscription_of(client, delivery->subscription);
    bool is_sent = false;
    if (message != NULL && delivery->state == MQTT_QUEUED) {
        delivery->qos = message->qos < delivery->qos ? message->qos : delivery->qos;
        delivery->retain &= message->retain;
        mqtt_session_changed(client);
    }
    if (message != NULL) {
        is_sent =
            transmit(client, message,
                     delivery->subscription != 0 ? own : mqtt_subscriptions_match(client, message),
                     delivery);
    } else if (own != NULL && own->share == NULL && !own->item.needs_retained) {
        mqtt_scan_mark(own, true); /* a retained message outlives its record */
    } else if (delivery->subscription == 0) {
        mqtt_backlog_report_loss(client, "An unacknowledged one is not sent again");
    }
    if (is_sent && delivery->qos > 0) {
        out->sent++;
        return;
    }
    mqtt_session_changed(client);
    give_up(out, out->sent);
}

/* The records of the next stored delivery, and of those close behind it. */
static struct span next_span(const struct mqtt_outbound *out)
{
    const struct mqtt_progress_delivery *first = delivery_at(out, out->sent);
    struct span span = {first->offset, first->offset + 1};
    for (uint32_t i = out->sent + 1; i < count_of(out) && i < out->sent + NEAR_RECORDS; i++) {
        const struct mqtt_progress_delivery *at = delivery_at(out, i);
        if (at->partition == first->partition && at->offset >= span.to &&
            at->offset - span.to < NEAR_RECORDS) {
            span.to = at->offset + 1;
        }
    }
    return span;
}

/* Null if its record went with its topic or with a lost tail. */
static struct mqtt_feed *feed_of(struct mqtt_hub *hub, const struct mqtt_progress_delivery *at)
{
    struct lost_tail tail = mqtt_lost_tail(hub->shard, at->topic_id, at->partition, at->tail_epoch);
    return at->offset < tail.end_offset ? mqtt_feeds_find(&hub->feeds, at->topic_id, at->partition)
                                        : NULL;
}

bool mqtt_deliver_queued(struct mqtt_client *client)
{
    struct mqtt_outbound *out = &client->out;
    assert(out->sent <= count_of(out));
    while (out->sent < count_of(out)) {
        const struct mqtt_progress_delivery *delivery = delivery_at(out, out->sent);
        if (delivery->state == MQTT_RELEASED) {
            mqtt_put_ack(&client->socket.output, client->version, MQTT_PUBREL, delivery->packet_id,
                         MQTT_OK);
            out->sent++;
            continue;
        }
        struct mqtt_feed *feed = feed_of(client->hub, delivery);
        struct mqtt_range range = {0};
        if (out->sent >= out->window ||
            (feed != NULL && !mqtt_feed_read(feed, next_span(out), &out->waiter, &range))) {
            return false;
        }
        bool exists = range.at != range.end && range.at->offset == delivery->offset;
        if (exists && !has_room_for(client, range.at)) {
            return false;
        }
        send_queued(client, exists ? range.at : NULL);
    }
    return true;
}

bool mqtt_deliveries_drop_lost(struct mqtt_client *client)
{
    bool is_lost = false;
    struct mqtt_outbound *out = &client->out;
    assert(out->sent == 0);
    for (uint32_t i = count_of(out); i-- > 0;) {
        const struct mqtt_progress_delivery *delivery = delivery_at(out, i);
        const struct mqtt_feed *feed = feed_of(client->hub, delivery);
        if (delivery->state != MQTT_RELEASED && delivery->subscription == 0 &&
            (feed == NULL || delivery->offset < feed->log_start)) {
            give_up(out, i);
            is_lost = true;
        }
    }
    return is_lost;
}

void mqtt_handle_ack(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    struct mqtt_outbound *out = &client->out;
    uint32_t index = index_of(out, packet->id);
    bool needs_release = packet->type == MQTT_PUBREC && packet->reason < MQTT_ERROR;
    assert(packet->id != 0);
    if (index == count_of(out)) {
        if (needs_release) {
            mqtt_put_ack(&client->socket.output, client->version, MQTT_PUBREL, packet->id,
                         MQTT_ID_NOT_FOUND);
        }
        return;
    }
    struct mqtt_progress_delivery *delivery = delivery_at(out, index);
    if ((packet->type == MQTT_PUBACK) != (delivery->qos == 1) ||
        (packet->type == MQTT_PUBCOMP && delivery->state != MQTT_RELEASED)) {
        mqtt_client_close(client, MQTT_PROTOCOL_ERROR);
    } else if (needs_release) {
        delivery->state = MQTT_RELEASED;
        mqtt_session_changed(client);
        if (index < out->sent) {
            mqtt_put_ack(&client->socket.output, client->version, MQTT_PUBREL, packet->id, MQTT_OK);
        }
    } else {
        remove_at(out, index);
        mqtt_session_save_within(client, ACK_SAVE_MS);
    }
}
