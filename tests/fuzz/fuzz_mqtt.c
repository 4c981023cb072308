/* MQTT's parsers. The first byte chooses packets of a version, a Kafka record, or WebSocket. Every
 * accepted message must come back unchanged from its record, and give a valid PUBLISH. */
#include <assert.h>

#include "protocol/mqtt/packet.h"
#include "protocol/mqtt/record.h"
#include "protocol/mqtt/topic.h"
#include "protocol/mqtt/websocket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void deliver(const struct batch_header *header, struct view records,
                    const struct mqtt_message *original)
{
    struct record_iterator iterator = record_iterator_start(header, records);
    struct buffer properties = {0};
    struct buffer bytes = {0};
    struct mqtt_message message;
    struct record record;
    if (record_next(&iterator, &record) == STATUS_OK &&
        mqtt_record_read(&record, &properties, &message)) {
        struct mqtt_packet packet = {.version = MQTT_5,
                                     .qos = (uint8_t)message.qos,
                                     .id = 1,
                                     .topic = message.topic,
                                     .payload = message.payload,
                                     .properties = message.properties};
        mqtt_put_publish(&bytes, &packet, false);
        assert(mqtt_packet_decode(buffer_view(&bytes), MQTT_5, &packet) == MQTT_OK);
        assert(mqtt_record_qos(&record) == message.qos);
        assert(mqtt_message_seconds_left(&message, INT32_MAX) >= -1);
        assert(original == NULL || message_equal(&mqtt_message_type, 0, original, &message));
    }
    assert(original == NULL || bytes.length > 0);
    buffer_free(&properties);
    buffer_free(&bytes);
}

static void publish(const struct mqtt_packet *packet, struct view all)
{
    struct mqtt_message message = mqtt_message_default;
    struct buffer properties = {0};
    struct batch_builder builder;
    mqtt_forwarded_properties(all, &properties);
    message.topic = packet->topic;
    message.payload = packet->payload;
    message.properties = buffer_view(&properties);
    message.expiry_seconds = mqtt_property_number(all, MQTT_MESSAGE_EXPIRY, -1);
    message.qos = (int8_t)packet->qos;
    message.retain = packet->retain;
    message.offset = 0;
    batch_builder_start(&builder);
    mqtt_record_add(&builder, &message);
    assert(mqtt_record_partition(message.topic, 6) < 6);
    assert(builder.records.length <= mqtt_record_max_bytes(&message));
    deliver(&builder.header, buffer_view(&builder.records), &message);
    buffer_free(&builder.records);
    buffer_free(&properties);
}

static void read_packet(struct view input, uint8_t version)
{
    struct mqtt_packet packet;
    size_t size;
    if (mqtt_packet_size(input, &size) != MQTT_OK || size == 0 || size > input.length ||
        mqtt_packet_decode(view_slice(input, 0, size), version, &packet) != MQTT_OK) {
        return;
    }
    if (packet.topic.length > 0) {
        publish(&packet, packet.type == MQTT_CONNECT ? packet.will_properties : packet.properties);
    }
    for (struct view last = VIEW_LITERAL("#");
         packet.type >= MQTT_SUBSCRIBE && packet.payload.length > 0;) {
        uint8_t options;
        struct view filter = mqtt_filter_pattern(
            mqtt_next_filter(&packet.payload, packet.type == MQTT_SUBSCRIBE ? &options : NULL));
        assert(mqtt_filter_covers(filter, filter));
        assert(mqtt_filters_overlap(last, filter) || !mqtt_filter_covers(last, filter));
        last = filter;
    }
}

static struct buffer read_frames(struct view input, size_t step)
{
    struct websocket socket = {0};
    struct buffer payload = {0};
    struct buffer pongs = {0};
    for (size_t at = 0; at < input.length; at += step) {
        buffer_append(&payload, input.data + at, step);
        payload.length -= step;
        payload.length += websocket_decode(&socket, payload.data + payload.length, step, &pongs);
    }
    assert(pongs.length <= input.length);
    buffer_free(&pongs);
    return payload;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    struct view input = {data + 1, size - 1};
    uint8_t kind = data[0] % (MQTT_5 + 1);
    if (kind == 1) {
        deliver(&(struct batch_header){.record_count = 1}, input, NULL);
    } else if (kind == 2) {
        struct buffer whole = read_frames(input, input.length);
        struct buffer pieces = read_frames(input, 1);
        assert(view_equal(buffer_view(&whole), buffer_view(&pieces)));
        websocket_parse_upgrade(input, &(struct websocket_upgrade){0});
        buffer_free(&whole);
        buffer_free(&pieces);
    } else {
        read_packet(input, kind);
    }
    return 0;
}
