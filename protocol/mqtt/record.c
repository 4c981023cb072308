/* Header names that start with "mqtt." are the broker's. A user property of such a name gets a
 * prefix, so that a device cannot forge its client id or user. */
#include "protocol/mqtt/record.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "protocol/mqtt/packet.h"
#include "protocol/mqtt/topic.h"
#include "protocol/partitioner.h"

#define RESERVED "mqtt."
#define ESCAPE "mqtt.user."
#define QOS "mqtt.qos"
#define RETAIN "mqtt.retain"
#define CLIENT_ID "mqtt.client.id"
#define USERNAME "mqtt.username"
#define EXPIRY "mqtt.message.expiry"

enum { FIXED_HEADERS = 5, FIXED_BYTES = 256, PROPERTY_OVERHEAD_BYTES = 16 };

static const char *const names[MQTT_CORRELATION_DATA + 1] = {
    [MQTT_PAYLOAD_FORMAT] = "mqtt.payload.format",
    [MQTT_CONTENT_TYPE] = "mqtt.content.type",
    [MQTT_RESPONSE_TOPIC] = "mqtt.response.topic",
    [MQTT_CORRELATION_DATA] = "mqtt.correlation.data",
};

static bool is_forwarded(enum mqtt_property_id id)
{
    return id == MQTT_USER_PROPERTY || (id <= MQTT_CORRELATION_DATA && names[id] != NULL);
}

void mqtt_forwarded_properties(struct view properties, struct buffer *out)
{
    for (struct mqtt_property property; mqtt_next_property(&properties, &property);) {
        if (is_forwarded(property.id)) {
            mqtt_put_property(out, &property);
        }
    }
}

static struct view digit(uint32_t number)
{
    return view_slice(VIEW_LITERAL("012"), number < 2 ? number : 2, 1);
}

static size_t count_properties(struct view properties)
{
    size_t count = 0;
    for (struct mqtt_property property; mqtt_next_property(&properties, &property);) {
        count++;
    }
    return count;
}

static struct record_header header_of(const struct mqtt_property *property, struct arena *arena)
{
    assert(is_forwarded(property->id));
    struct view key = property->key;
    if (property->id != MQTT_USER_PROPERTY) {
        key = view_text(names[property->id]);
    } else if (view_starts_with(key, VIEW_LITERAL(RESERVED))) {
        key = arena_format(arena, ESCAPE "%.*s", (int)key.length, (const char *)key.data);
    }
    return (struct record_header){key, property->id == MQTT_PAYLOAD_FORMAT ? digit(property->number)
                                                                           : property->value};
}

void mqtt_record_add(struct batch_builder *builder, const struct mqtt_message *message)
{
    assert(message->topic.data != NULL && message->payload.data != NULL);
    struct record_header few[FIXED_HEADERS];
    struct view rest = message->properties;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct record_header *headers =
        rest.length == 0
            ? few
            : arena_take(&arena, FIXED_HEADERS + count_properties(rest), sizeof *headers);
    int32_t count = 0;
    headers[count++] = (struct record_header){VIEW_LITERAL(QOS), digit((uint32_t)message->qos)};
    headers[count++] = (struct record_header){VIEW_LITERAL(CLIENT_ID), message->client_id};
    if (!view_is(message->user, MQTT_ANONYMOUS)) {
        headers[count++] = (struct record_header){VIEW_LITERAL(USERNAME), message->user};
    }
    if (message->retain) {
        headers[count++] = (struct record_header){VIEW_LITERAL(RETAIN), VIEW_LITERAL("true")};
    }
    if (message->expiry_seconds >= 0) {
        headers[count++] = (struct record_header){
            VIEW_LITERAL(EXPIRY), arena_format(&arena, "%" PRId64, message->expiry_seconds)};
    }
    for (struct mqtt_property property; mqtt_next_property(&rest, &property);) {
        if (is_forwarded(property.id)) {
            headers[count++] = header_of(&property, &arena);
        }
    }
    batch_builder_add(builder, message->timestamp_ms, message->topic, message->payload, headers,
                      count);
    arena_free(&arena);
}

int32_t mqtt_record_partition(struct view topic, int32_t partition_count)
{
    enum { NAMESPACE, GROUP, TYPE, EDGE_NODE, LEVELS };
    struct view levels[LEVELS] = {0};
    struct view rest = view_starts_with(topic, VIEW_LITERAL("spBv1.0/")) ? topic : VIEW_NULL;
    for (int i = NAMESPACE; i < LEVELS && rest.data != NULL; i++) {
        levels[i] = mqtt_next_level(&rest);
    }
    if (levels[EDGE_NODE].data == NULL) {
        return partition_of_key(topic, partition_count);
    }
    struct buffer birth = {0};
    buffer_append(&birth, topic.data, (size_t)(levels[TYPE].data - topic.data));
    buffer_append(&birth, "NBIRTH/", strlen("NBIRTH/"));
    buffer_append(&birth, levels[EDGE_NODE].data, levels[EDGE_NODE].length);
    int32_t partition = partition_of_key(buffer_view(&birth), partition_count);
    buffer_free(&birth);
    return partition;
}

size_t mqtt_record_max_bytes(const struct mqtt_message *message)
{
    return FIXED_BYTES + message->topic.length + message->payload.length +
           message->client_id.length + message->user.length + message->properties.length +
           count_properties(message->properties) * PROPERTY_OVERHEAD_BYTES;
}

static int64_t number_of(struct view text, int64_t max, int64_t fallback)
{
    assert(max <= UINT32_MAX);
    int64_t number = 0;
    for (size_t i = 0; i < text.length; i++) {
        number = number * 10 + (text.data[i] - '0');
        if (text.data[i] < '0' || text.data[i] > '9' || number > max) {
            return fallback;
        }
    }
    return text.length > 0 ? number : fallback;
}

int8_t mqtt_record_qos(const struct record *record)
{
    struct view rest = record->headers;
    struct record_header header;
    int8_t qos = 1;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        if (view_equal(header.key, VIEW_LITERAL(QOS))) {
            qos = (int8_t)number_of(header.value, 2, 1);
        }
    }
    return qos;
}

/* `seen` has a bit for each property that may occur only once. */
static void read_property(struct record_header header, unsigned *seen, struct buffer *out)
{
    struct mqtt_property property = {
        .id = MQTT_USER_PROPERTY, .key = header.key, .value = header.value};
    for (unsigned id = 0; id <= MQTT_CORRELATION_DATA; id++) {
        if (names[id] != NULL && view_is(header.key, names[id])) {
            if (*seen >> id & 1) {
                return;
            }
            *seen |= 1U << id;
            property.id = id;
            property.number = view_is(header.value, "1");
        }
    }
    if (view_starts_with(header.key, VIEW_LITERAL(ESCAPE))) {
        property.key = view_slice(header.key, strlen(ESCAPE), header.key.length - strlen(ESCAPE));
    }
    bool is_valid = property.id == MQTT_CORRELATION_DATA ? header.value.length <= UINT16_MAX
                                                         : mqtt_string_is_valid(header.value);
    if (is_valid && mqtt_string_is_valid(property.key) &&
        (property.id != MQTT_RESPONSE_TOPIC || mqtt_topic_is_valid(header.value))) {
        mqtt_put_property(out, &property);
    }
}

bool mqtt_record_read(const struct record *record, struct buffer *properties,
                      struct mqtt_message *message)
{
    if (!mqtt_string_is_valid(record->key) || !mqtt_topic_is_valid(record->key)) {
        return false;
    }
    *message = mqtt_message_default;
    message->topic = record->key;
    message->payload = record->value.data != NULL ? record->value : VIEW_EMPTY;
    message->offset = record->offset;
    message->timestamp_ms = record->timestamp;
    message->qos = 1;
    properties->length = 0;
    struct view rest = record->headers;
    struct record_header header;
    unsigned seen = 0;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        header.value = header.value.data != NULL ? header.value : VIEW_EMPTY;
        if (view_is(header.key, QOS)) {
            message->qos = (int8_t)number_of(header.value, 2, 1);
        } else if (view_is(header.key, CLIENT_ID)) {
            message->client_id = header.value;
        } else if (view_is(header.key, RETAIN)) {
            message->retain = view_is(header.value, "true");
        } else if (view_is(header.key, EXPIRY)) {
            message->expiry_seconds = number_of(header.value, UINT32_MAX, -1);
        } else if (!view_is(header.key, USERNAME)) {
            read_property(header, &seen, properties);
        }
    }
    message->properties = buffer_view(properties);
    return true;
}

int64_t mqtt_message_seconds_left(const struct mqtt_message *message, int64_t now_ms)
{
    if (message->expiry_seconds < 0) {
        return -1;
    }
    bool has_waited = message->timestamp_ms >= 0 && message->timestamp_ms < now_ms;
    int64_t waited = has_waited ? (now_ms - message->timestamp_ms) / 1000 : 0;
    /* An interval of 0 still reaches the subscribers that are connected. */
    int64_t lifetime = message->expiry_seconds > 0 ? message->expiry_seconds : 1;
    return waited < lifetime ? lifetime - waited : 0;
}

bool mqtt_subscription_wants(const struct mqtt_subscriptions_item *subscription,
                             struct view client_id, const struct mqtt_message *message)
{
    for (int32_t i = 0; i < subscription->starts_count; i++) {
        const struct mqtt_subscriptions_start *start = &subscription->starts[i];
        if (start->partition == message->partition && message->offset < start->offset &&
            uuid_equal(start->topic_id, message->topic_id)) {
            return false;
        }
    }
    return !(subscription->options & MQTT_NO_LOCAL) || !view_equal(message->client_id, client_id);
}

struct view mqtt_data_encode(const struct message_type *type, const void *data, struct buffer *out)
{
    out->length = 0;
    message_encode_valid(type, 0, data, out);
    return buffer_view(out);
}

bool mqtt_data_decode(const struct message_type *type, struct view bytes, struct arena *arena,
                      void *data)
{
    assert(arena != NULL || type == &mqtt_message_type || type == &mqtt_session_type);
    struct arena none;
    arena_init(&none, 1);
    return message_decode_whole(type, 0, bytes.data != NULL ? bytes : VIEW_EMPTY,
                                arena != NULL ? arena : &none, data) == STATUS_OK;
}
