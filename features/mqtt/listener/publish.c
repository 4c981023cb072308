/* Messages from a client. They are acknowledged after their commit, in the order of arrival.
 *
 * A persistent session stores an intent before it writes a QoS 2 message: the packet id, with a
 * producer id and a new epoch. A retry on any node writes with the same two, so the partition
 * recognizes a duplicate. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "features/mqtt/listener/client.h"
#include "features/mqtt/writer.h"
#include "io/clock.h"
#include "io/problems.h"

enum { MAX_WRITES = 4096, MAX_UNRETAINED = 4096 };

/* Writes keep their order only on one path, so a change of path waits for the earlier ones. */
enum path { PATH_LOG, PATH_RETAINED, PATH_INTENT };

struct inbound_write {
    union {
        struct mqtt_write write;
        struct mqtt_operation operation; /* a retained message goes through the coordinator */
    };
    struct list_link link;
    struct mqtt_client *client;
    size_t size;
    enum mqtt_reason reason;
    uint16_t id;
    uint8_t qos;
    bool is_done;
    uint8_t bytes[];
};

struct mqtt_message mqtt_message_of(struct mqtt_client *client, const struct mqtt_packet *packet,
                                    struct view properties)
{
    struct mqtt_hub *hub = client->hub;
    assert(packet->topic.length > 0);
    hub->scratch.length = 0;
    mqtt_forwarded_properties(properties, &hub->scratch);
    return (struct mqtt_message){
        .topic = packet->topic,
        .payload = packet->payload,
        .properties = buffer_view(&hub->scratch),
        .client_id = client->id,
        .user = client->user,
        .groups = mqtt_client_groups(client),
        .address = client->address,
        .kafka_topic = hub->rules->topics[mqtt_rules_topic(hub->rules, packet->topic)],
        .offset = -1,
        .timestamp_ms = clock_wall_ms(),
        .expiry_seconds = mqtt_property_number(properties, MQTT_MESSAGE_EXPIRY, -1),
        .producer_id = -1,
        .partition = -1,
        .qos = (int8_t)packet->qos,
        .retain = packet->retain};
}

static uint8_t *find_received(const struct mqtt_inbound *in, uint16_t id)
{
    for (size_t at = 0; at < in->received.length; at += 2) {
        if (load_be16(in->received.data + at) == id) {
            return in->received.data + at;
        }
    }
    return NULL;
}

static bool is_writing(const struct mqtt_inbound *in, uint16_t id)
{
    LIST_EACH(struct inbound_write, write, &in->writes, link) {
        if (write->qos == 2 && write->id == id) {
            return true;
        }
    }
    return false;
}

/* MQTT 3 has no negative acknowledgement. */
static void acknowledge(struct mqtt_client *client, uint8_t qos, uint16_t id,
                        enum mqtt_reason reason)
{
    if (reason != MQTT_OK) {
        mqtt_count(client->hub->shard, MQTT_METRIC_REJECTED, 1);
    }
    if (reason != MQTT_OK && qos == 0) {
        problem_note(PROBLEM_MQTT_REJECTED, ABOUT(.subject = client->id),
                     "Dropping a QoS 0 message of MQTT client \"%.*s\": %s.",
                     VIEW_PRINT(client->id), mqtt_reason_text(reason));
    }
    if (reason == MQTT_UNAVAILABLE || (reason != MQTT_OK && qos > 0 && client->version != MQTT_5)) {
        mqtt_client_close(client, reason);
    } else if (qos > 0 && client->state == CLIENT_ACTIVE) {
        mqtt_put_ack(&client->socket.output, client->version, qos == 1 ? MQTT_PUBACK : MQTT_PUBREC,
                     id, reason);
    }
}

static void complete(struct inbound_write *ended, enum mqtt_reason reason)
{
    struct mqtt_client *client = ended->client;
    struct mqtt_inbound *in = &client->in;
    assert(!ended->is_done && in->write_count > 0);
    ended->is_done = true;
    ended->reason = reason;
    LIST_EACH(struct inbound_write, write, &in->writes, link) {
        if (!write->is_done) {
            break;
        }
        if (write->qos == 2 && write->reason != MQTT_UNAVAILABLE) {
            if (write->reason == MQTT_OK) {
                buffer_append_be16(&in->received, write->id);
            }
            in->intent.packet_id = 0;
            mqtt_session_changed(client);
        }
        acknowledge(client, write->qos, write->id, write->reason);
        in->write_count--;
        in->unacknowledged -= write->qos > 0;
        client->hub->pools[POOL_WRITES] -= write->size;
        list_remove(&write->link);
        memory_free(write);
    }
    mqtt_client_wake(client);
}

static void written(struct mqtt_write *write, enum mqtt_reason reason)
{
    complete(container_of(write, struct inbound_write, write), reason);
}

static void retained(struct mqtt_operation *operation,
                     const struct mqtt_state_response_result *result)
{
    complete(container_of(operation, struct inbound_write, operation),
             result->reason == MQTT_OK ? MQTT_OK : (uint8_t)result->reason | MQTT_ERROR);
}

static struct view keep(uint8_t **at, struct view bytes)
{
    assert(bytes.data != NULL);
    bytes.data = memcpy(*at, bytes.data, bytes.length);
    *at += bytes.length;
    return bytes;
}

static void start_write(struct mqtt_client *client, const struct mqtt_message *message, uint16_t id)
{
    struct buffer encoded = {0};
    bool is_indirect = message->retain || client->in.path == PATH_RETAINED;
    size_t length =
        is_indirect ? mqtt_data_encode(&mqtt_message_type, message, &encoded).length
                    : message->topic.length + message->payload.length + message->properties.length;
    struct inbound_write *write = memory_new(sizeof *write + length);
    uint8_t *at = write->bytes;
    assert(client->in.write_count < MAX_WRITES);
    *write = (struct inbound_write){
        .client = client, .size = sizeof *write + length, .id = id, .qos = (uint8_t)message->qos};
    list_push_back(&client->in.writes, &write->link);
    client->in.write_count++;
    client->in.unacknowledged += write->qos > 0;
    client->hub->pools[POOL_WRITES] += write->size;
    if (is_indirect) {
        write->operation =
            (struct mqtt_operation){.request = {.kind = MQTT_RETAIN,
                                                .name = VIEW_EMPTY,
                                                .body = keep(&at, buffer_view(&encoded))},
                                    .done = retained};
        mqtt_channel_add(&client->hub->retains, &write->operation);
        buffer_free(&encoded);
    } else {
        write->write = (struct mqtt_write){.message = *message, .done = written};
        write->write.message.topic = keep(&at, message->topic);
        write->write.message.payload = keep(&at, message->payload);
        write->write.message.properties = keep(&at, message->properties);
        mqtt_write(client->hub->shard, &write->write);
    }
    mqtt_count(client->hub->shard, MQTT_METRIC_RECEIVED, 1);
    mqtt_client_charge(client, QUOTA_PRODUCE, (double)length);
}

/* False until the intent is stored. Epoch 0 means that the session has no producer id yet. */
static bool apply_intent(struct mqtt_client *client, uint16_t id, struct mqtt_message *message)
{
    struct mqtt_progress_intent *intent = &client->in.intent;
    struct shard *shard = client->hub->shard;
    assert(client->in.write_count == 0 && id != 0);
    if (intent->packet_id != id) {
        const struct topic_image *topic = mqtt_require_topic(shard, message->kafka_topic);
        if (topic != NULL &&
            (intent->producer_epoch <= 0 || intent->producer_epoch == INT16_MAX - 1)) {
            *intent = (struct mqtt_progress_intent){.producer_id =
                                                        shard->broker->mqtt->producer_id(shard)};
        }
        if (topic == NULL || intent->producer_id < 0) {
            mqtt_client_poll(client);
            return false;
        }
        intent->packet_id = id;
        intent->producer_epoch++;
        intent->partition = mqtt_record_partition(message->topic, topic->partition_count);
        mqtt_session_changed(client);
    }
    message->producer_id = intent->producer_id;
    message->producer_epoch = intent->producer_epoch;
    message->partition = intent->partition;
    return mqtt_session_await(client);
}

static enum mqtt_reason resolve_alias(struct mqtt_client *client, struct mqtt_packet *packet)
{
    int64_t alias = mqtt_property_number(packet->properties, MQTT_ALIAS, -1);
    if (alias <= 0 || alias > CLIENT_MAX_ALIASES) {
        return alias < 0 ? MQTT_OK : MQTT_BAD_ALIAS;
    }
    if (client->in.aliases == NULL) {
        client->in.aliases = memory_new_zero(CLIENT_MAX_ALIASES, sizeof(char *));
    }
    char **slot = &client->in.aliases[alias - 1];
    if (packet->topic.length > 0) {
        client->alias_bytes += packet->topic.length - view_text(*slot).length;
        free(*slot);
        *slot = view_copy_text(packet->topic);
    }
    packet->topic = view_text(*slot);
    return *slot != NULL ? MQTT_OK : MQTT_PROTOCOL_ERROR;
}

static enum mqtt_reason check_limits(const struct mqtt_client *client,
                                     const struct mqtt_packet *packet)
{
    const struct mqtt_inbound *in = &client->in;
    assert(in->inherited <= in->received.length / 2);
    if (client->version == MQTT_5 && packet->qos > 0 &&
        in->received.length / 2 - in->inherited >= CLIENT_RECEIVE_MAXIMUM) {
        return MQTT_RECEIVE_MAXIMUM_EXCEEDED;
    }
    bool is_large = client->alias_bytes + in->received.length > HUB_SMALL_BYTES;
    return is_large && mqtt_pool_is_full(client->hub, POOL_SESSIONS) ? MQTT_BUSY : MQTT_OK;
}

static bool may_write_now(struct mqtt_client *client, const struct mqtt_packet *packet,
                          enum path path)
{
    const struct mqtt_inbound *in = &client->in;
    bool is_full = mqtt_pool_is_full(client->hub, POOL_WRITES);
    if (in->write_count > 0) {
        return !is_full && path == in->path && path != PATH_INTENT &&
               in->write_count < MAX_WRITES &&
               (packet->qos == 0 ||
                in->unacknowledged + (client->version == MQTT_5 ? in->received.length / 2 : 0) <
                    CLIENT_RECEIVE_MAXIMUM) &&
               (packet->qos < 2 || !is_writing(in, packet->id));
    }
    if (is_full && packet->topic.length + packet->payload.length + packet->properties.length >
                       HUB_SMALL_BYTES) {
        mqtt_client_poll(client);
        return false;
    }
    return true;
}

/* Other messages follow retained ones that are in flight, so that a mixed stream does not stop. Not
 * at QoS 2, because a failover of the coordinator can repeat them. */
static enum path path_of(const struct mqtt_client *client, const struct mqtt_packet *packet)
{
    const struct mqtt_inbound *in = &client->in;
    if (packet->qos == 2) {
        return client->session.expiry_seconds > 0 || packet->retain ? PATH_INTENT : PATH_LOG;
    }
    bool follows =
        in->write_count > 0 && in->path == PATH_RETAINED && in->unretained < MAX_UNRETAINED;
    return packet->retain || follows ? PATH_RETAINED : PATH_LOG;
}

bool mqtt_handle_publish(struct mqtt_client *client, struct mqtt_packet *packet)
{
    struct mqtt_inbound *in = &client->in;
    /* A client that has kept its packet ids repeats their messages before it sends a new one. */
    if (in->may_have_reset && packet->qos == 2 && !packet->is_duplicate) {
        if (in->write_count > 0) {
            return false;
        }
        buffer_free(&in->received);
        in->inherited = in->intent.packet_id = 0;
        in->may_have_reset = false;
    }
    bool is_repeated = packet->qos == 2 && find_received(in, packet->id) != NULL;
    enum path path = path_of(client, packet);
    enum mqtt_reason error = resolve_alias(client, packet);
    if (error == MQTT_OK && !is_repeated) {
        error = check_limits(client, packet);
    }
    if (error != MQTT_OK) {
        if (in->write_count == 0 && mqtt_session_await(client)) {
            mqtt_client_close(client, error);
        }
        return false;
    }
    if (!mqtt_session_await_will(client) || !may_write_now(client, packet, path)) {
        return false;
    }
    struct mqtt_message message = mqtt_message_of(client, packet, packet->properties);
    if (is_repeated || !mqtt_may_publish(client->hub->shard, &message,
                                         in->write_count == 0 ? "MqttPublish" : NULL)) {
        if (in->write_count == 0) {
            acknowledge(client, packet->qos, packet->id,
                        is_repeated ? MQTT_OK : MQTT_NOT_AUTHORIZED);
        }
        return in->write_count == 0;
    }
    if (path == PATH_INTENT && !apply_intent(client, packet->id, &message)) {
        return false;
    }
    in->path = (uint8_t)path;
    in->unretained = path == PATH_RETAINED && !packet->retain ? in->unretained + 1 : 0;
    start_write(client, &message, packet->id);
    return true;
}

bool mqtt_handle_release(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    struct mqtt_inbound *in = &client->in;
    uint8_t *found = find_received(in, packet->id);
    enum mqtt_reason reason = found != NULL ? MQTT_OK : MQTT_ID_NOT_FOUND;
    assert(packet->type == MQTT_PUBREL);
    if (found == NULL && is_writing(in, packet->id)) {
        return false;
    }
    if (found != NULL) {
        size_t at = (size_t)(found - in->received.data);
        in->inherited -= at / 2 < in->inherited;
        in->received.length -= 2;
        memmove(found, found + 2, in->received.length - at);
        mqtt_session_changed(client);
    }
    if (in->received.length == 0) {
        buffer_free(&in->received);
    }
    mqtt_put_ack(&client->socket.output, client->version, MQTT_PUBCOMP, packet->id, reason);
    return true;
}
