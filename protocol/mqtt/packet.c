/* Decoding uses a cursor that keeps its first error, so each packet is checked once, at its end. */
#include "protocol/mqtt/packet.h"

#include <assert.h>
#include <string.h>

#include "protocol/mqtt/topic.h"

enum { MAX_FILTERS = 10000 };

enum shape { UNKNOWN, FLAG, SHORT, VARINT, LONG, STRING, BINARY, PAIR };

enum { WILL = 0, IN_MESSAGE = 1 << WILL | 1 << MQTT_PUBLISH, IN_CONNECT = 1 << MQTT_CONNECT };
enum { IN_ACK = 1 << MQTT_PUBACK | 1 << MQTT_PUBREC | 1 << MQTT_PUBREL | 1 << MQTT_PUBCOMP };

static const struct {
    enum shape shape;
    unsigned packets; /* in which a client may send it */
    bool is_positive;
} rules[MQTT_PROPERTY_END] = {
    [MQTT_PAYLOAD_FORMAT] = {FLAG, IN_MESSAGE},
    [MQTT_MESSAGE_EXPIRY] = {LONG, IN_MESSAGE},
    [MQTT_CONTENT_TYPE] = {STRING, IN_MESSAGE},
    [MQTT_RESPONSE_TOPIC] = {STRING, IN_MESSAGE},
    [MQTT_CORRELATION_DATA] = {BINARY, IN_MESSAGE},
    [MQTT_SUBSCRIPTION_ID] = {VARINT, 1 << MQTT_SUBSCRIBE, true},
    [MQTT_SESSION_EXPIRY] = {LONG, IN_CONNECT | 1 << MQTT_DISCONNECT},
    [MQTT_ASSIGNED_CLIENT_ID] = {STRING, 0},
    [MQTT_AUTH_METHOD] = {STRING, IN_CONNECT | 1 << MQTT_AUTH},
    [MQTT_AUTH_DATA] = {BINARY, IN_CONNECT | 1 << MQTT_AUTH},
    [MQTT_REQUEST_PROBLEM] = {FLAG, IN_CONNECT},
    [MQTT_WILL_DELAY] = {LONG, 1 << WILL},
    [MQTT_REQUEST_RESPONSE] = {FLAG, IN_CONNECT},
    [MQTT_SERVER_REFERENCE] = {STRING, 1 << MQTT_DISCONNECT},
    [MQTT_REASON_STRING] = {STRING, IN_ACK | 1 << MQTT_DISCONNECT | 1 << MQTT_AUTH},
    [MQTT_RECEIVE_MAXIMUM] = {SHORT, IN_CONNECT, true},
    [MQTT_ALIAS_MAXIMUM] = {SHORT, IN_CONNECT},
    [MQTT_ALIAS] = {SHORT, 1 << MQTT_PUBLISH},
    [MQTT_USER_PROPERTY] = {PAIR, UINT16_MAX},
    [MQTT_MAXIMUM_PACKET] = {LONG, IN_CONNECT, true},
};

struct cursor {
    struct view rest;
    enum mqtt_reason error;
};

static void require(struct cursor *in, bool condition, enum mqtt_reason error)
{
    if (!condition && in->error == MQTT_OK) {
        in->error = error;
    }
}

static struct view take(struct cursor *in, size_t length)
{
    require(in, length <= in->rest.length, MQTT_MALFORMED);
    if (in->error != MQTT_OK) {
        return VIEW_EMPTY;
    }
    struct view taken = {in->rest.data, length};
    in->rest = (struct view){in->rest.data + length, in->rest.length - length};
    return taken;
}

static uint32_t take_number(struct cursor *in, size_t length)
{
    assert(length <= sizeof(uint32_t));
    struct view bytes = take(in, length);
    uint32_t number = 0;
    for (size_t i = 0; i < bytes.length; i++) {
        number = number << 8 | bytes.data[i];
    }
    return number;
}

/* Only MQTT 5 demands the shortest encoding [MQTT-1.5.5-1]. */
static uint32_t take_varint(struct cursor *in, bool is_minimal)
{
    uint32_t number = 0;
    for (int shift = 0; shift < 28; shift += 7) {
        uint32_t byte = take_number(in, 1);
        number |= (byte & 0x7f) << shift;
        if (byte < 0x80) {
            require(in, byte != 0 || shift == 0 || !is_minimal, MQTT_MALFORMED);
            return number;
        }
    }
    require(in, false, MQTT_MALFORMED);
    return 0;
}

static struct view take_binary(struct cursor *in)
{
    return take(in, take_number(in, 2));
}

static struct view take_string(struct cursor *in)
{
    struct view text = take_binary(in);
    require(in, mqtt_string_is_valid(text), MQTT_MALFORMED);
    return text;
}

static struct mqtt_property take_property(struct cursor *in)
{
    uint32_t id = take_number(in, 1);
    struct mqtt_property property = {.id = id < MQTT_PROPERTY_END ? id : 0};
    enum shape shape = rules[property.id].shape;
    require(in, shape != UNKNOWN, MQTT_MALFORMED);
    if (shape == PAIR) {
        property.key = take_string(in);
    }
    if (shape >= STRING) {
        property.value = shape == BINARY ? take_binary(in) : take_string(in);
    } else { /* the number of a fixed shape is its size */
        property.number = shape == VARINT ? take_varint(in, true) : take_number(in, shape);
    }
    return property;
}

static struct view take_properties(struct cursor *in, uint8_t version, unsigned type)
{
    assert(type <= MQTT_AUTH);
    struct view all = version == MQTT_5 ? take(in, take_varint(in, true)) : VIEW_EMPTY;
    struct cursor list = {all};
    uint64_t seen = 0;
    while (list.rest.length > 0 && list.error == MQTT_OK) {
        struct mqtt_property property = take_property(&list);
        enum mqtt_property_id id = property.id;
        require(&list, id != MQTT_SUBSCRIPTION_ID || type != MQTT_PUBLISH, MQTT_PROTOCOL_ERROR);
        require(&list, rules[id].packets >> type & 1, MQTT_MALFORMED);
        require(&list,
                (id == MQTT_USER_PROPERTY || (seen >> id & 1) == 0) &&
                    (rules[id].shape != FLAG || property.number <= 1) &&
                    (!rules[id].is_positive || property.number > 0) &&
                    (id != MQTT_RESPONSE_TOPIC || mqtt_topic_is_valid(property.value)),
                MQTT_PROTOCOL_ERROR);
        seen |= (uint64_t)1 << id;
    }
    require(&list, (seen >> MQTT_AUTH_DATA & 1) <= (seen >> MQTT_AUTH_METHOD & 1),
            MQTT_PROTOCOL_ERROR);
    require(in, list.error == MQTT_OK, list.error);
    return all;
}

static uint16_t take_id(struct cursor *in)
{
    uint16_t id = (uint16_t)take_number(in, 2);
    require(in, id != 0, MQTT_PROTOCOL_ERROR);
    return id;
}

static void take_connect(struct cursor *in, uint32_t header_flags, struct mqtt_packet *packet)
{
    enum { RESERVED = 1, CLEAN = 2, HAS_WILL = 4, RETAIN = 32, PASSWORD = 64, USER = 128 };
    struct view name = take_binary(in);
    uint8_t level = (uint8_t)take_number(in, 1);
    packet->is_bridge = level == (0x80 | MQTT_3_1) || level == (0x80 | MQTT_3_1_1);
    level = packet->is_bridge ? level & 0x7f : level;
    require(in, view_is(name, "MQTT") || view_is(name, "MQIsdp"), MQTT_PROTOCOL_ERROR);
    if (in->error != MQTT_OK) {
        return;
    }
    require(in, view_is(name, "MQTT") ? level == MQTT_3_1_1 || level == MQTT_5 : level == MQTT_3_1,
            MQTT_BAD_VERSION);
    packet->version = in->error == MQTT_OK ? level : MQTT_3_1_1;
    uint32_t flags = take_number(in, 1);
    packet->is_clean = flags & CLEAN;
    packet->qos = flags >> 3 & 3;
    packet->retain = flags & RETAIN;
    bool sets_unused = header_flags != 0 || (flags & RESERVED) ||
                       (!(flags & HAS_WILL) && (packet->qos > 0 || packet->retain));
    require(in, packet->qos < 3 && (!sets_unused || level == MQTT_3_1), MQTT_MALFORMED);
    require(in, level == MQTT_5 || (flags & USER) || !(flags & PASSWORD), MQTT_MALFORMED);
    packet->keep_alive_s = (uint16_t)take_number(in, 2);
    packet->properties = take_properties(in, level, MQTT_CONNECT);
    packet->client_id = take_string(in);
    if (flags & HAS_WILL) {
        packet->will_properties = take_properties(in, level, WILL);
        packet->topic = take_string(in);
        packet->payload = take_binary(in);
        require(in, packet->topic.length > 0, MQTT_PROTOCOL_ERROR);
        require(in, mqtt_topic_is_valid(packet->topic), MQTT_BAD_TOPIC);
    }
    /* In MQTT 3.1 the packet's length takes precedence over these flags. */
    if ((flags & USER) && (level != MQTT_3_1 || in->rest.length > 0)) {
        packet->user = take_string(in);
    }
    if ((flags & PASSWORD) && (level != MQTT_3_1 || in->rest.length > 0)) {
        packet->password = take_binary(in);
    }
}

static void take_publish(struct cursor *in, uint32_t flags, struct mqtt_packet *packet)
{
    packet->qos = flags >> 1 & 3;
    packet->retain = flags & 1;
    packet->is_duplicate = flags & 8;
    require(in, packet->qos < 3 && (packet->qos > 0 || !(flags & 8)), MQTT_MALFORMED);
    packet->topic = take_string(in);
    packet->id = packet->qos > 0 ? take_id(in) : 0;
    packet->properties = take_properties(in, packet->version, MQTT_PUBLISH);
    packet->payload = take(in, in->rest.length);
    if (packet->topic.length > 0) {
        require(in, mqtt_topic_is_valid(packet->topic), MQTT_BAD_TOPIC);
    } else {
        require(in, mqtt_property_number(packet->properties, MQTT_ALIAS, -1) >= 0,
                MQTT_PROTOCOL_ERROR);
    }
}

static void take_filters(struct cursor *in, struct mqtt_packet *packet)
{
    packet->id = take_id(in);
    packet->properties = take_properties(in, packet->version, packet->type);
    packet->payload = in->rest;
    require(in, in->rest.length > 0, MQTT_PROTOCOL_ERROR);
    for (int count = 1; in->rest.length > 0 && in->error == MQTT_OK; count++) {
        require(in, count <= MAX_FILTERS, MQTT_TOO_LARGE);
        struct view filter = take_string(in);
        uint32_t options = packet->type == MQTT_SUBSCRIBE ? take_number(in, 1) : 0;
        bool is_shared = mqtt_filter_is_shared(filter);
        require(in, mqtt_filter_is_valid(filter), is_shared ? MQTT_PROTOCOL_ERROR : MQTT_MALFORMED);
        require(in, options < (packet->version == MQTT_5 ? 64U : 4U), MQTT_MALFORMED);
        require(in,
                (options & MQTT_QOS_MASK) < 3 && options >> 4 < 3 &&
                    !(is_shared && (options & MQTT_NO_LOCAL)),
                MQTT_PROTOCOL_ERROR);
    }
}

/* `allowed` has the codes beside 0; null allows all. */
static void take_reason(struct cursor *in, struct mqtt_packet *packet, const char *allowed)
{
    if (packet->version == MQTT_5 && in->rest.length > 0) {
        packet->reason = (uint8_t)take_number(in, 1);
        if (in->rest.length > 0) {
            packet->properties = take_properties(in, MQTT_5, packet->type);
        }
        require(in, allowed == NULL || strchr(allowed, packet->reason) != NULL,
                MQTT_PROTOCOL_ERROR);
    }
}

enum mqtt_reason mqtt_packet_size(struct view input, size_t *size)
{
    struct cursor in = {input};
    take(&in, 1);
    uint32_t length = take_varint(&in, false);
    *size = in.error == MQTT_OK ? input.length - in.rest.length + length : 0;
    return input.length < 5 ? MQTT_OK : in.error;
}

static bool has_valid_flags(enum mqtt_type type, uint32_t flags, uint8_t version)
{
    if (type == MQTT_PUBREL || type == MQTT_SUBSCRIBE || type == MQTT_UNSUBSCRIBE) {
        return flags == 2 || (version == MQTT_3_1 && flags == 10); /* 3.1 marks retries */
    }
    return type == MQTT_PUBLISH || type == MQTT_CONNECT || flags == 0 || version == MQTT_3_1;
}

enum mqtt_reason mqtt_packet_decode(struct view bytes, uint8_t version, struct mqtt_packet *packet)
{
    assert(version == 0 || (version >= MQTT_3_1 && version <= MQTT_5));
    struct cursor in = {bytes};
    uint32_t first = take_number(&in, 1);
    uint32_t length = take_varint(&in, version == MQTT_5);
    *packet = (struct mqtt_packet){.type = first >> 4, .version = version};
    require(&in, (packet->type == MQTT_CONNECT) == (version == 0), MQTT_PROTOCOL_ERROR);
    require(&in, length == in.rest.length && has_valid_flags(packet->type, first & 15, version),
            MQTT_MALFORMED);
    switch (packet->type) {
    case MQTT_CONNECT:
        take_connect(&in, first & 15, packet);
        break;
    case MQTT_PUBLISH:
        take_publish(&in, first, packet);
        break;
    case MQTT_PUBACK:
    case MQTT_PUBREC:
    case MQTT_PUBREL:
    case MQTT_PUBCOMP:
        packet->id = take_id(&in);
        take_reason(&in, packet,
                    packet->type >= MQTT_PUBREL ? "\x92" : "\x10\x80\x83\x87\x90\x91\x97\x99");
        break;
    case MQTT_SUBSCRIBE:
    case MQTT_UNSUBSCRIBE:
        take_filters(&in, packet);
        break;
    case MQTT_DISCONNECT:
        take_reason(&in, packet, NULL);
        break;
    case MQTT_AUTH:
        require(&in, version == MQTT_5, MQTT_PROTOCOL_ERROR);
        take_reason(&in, packet, "\x18\x19");
        break;
    case MQTT_PINGREQ:
        break;
    default:
        in.error = MQTT_PROTOCOL_ERROR;
    }
    require(&in, in.rest.length == 0, MQTT_MALFORMED);
    if (in.error != MQTT_OK) {
        *packet = (struct mqtt_packet){.version = packet->version};
    }
    return in.error;
}

struct view mqtt_next_filter(struct view *filters, uint8_t *options)
{
    struct cursor in = {*filters};
    struct view filter = take_binary(&in);
    if (options != NULL) {
        *options = (uint8_t)take_number(&in, 1);
    }
    assert(in.error == MQTT_OK);
    *filters = in.rest;
    return filter;
}

bool mqtt_next_property(struct view *properties, struct mqtt_property *property)
{
    struct cursor in = {*properties};
    if (properties->length == 0) {
        return false;
    }
    *property = take_property(&in);
    *properties = in.rest;
    return in.error == MQTT_OK;
}

int64_t mqtt_property_number(struct view properties, enum mqtt_property_id id, int64_t absent)
{
    assert(rules[id].shape < STRING);
    for (struct mqtt_property property; mqtt_next_property(&properties, &property);) {
        if (property.id == id) {
            return property.number;
        }
    }
    return absent;
}

struct view mqtt_property_value(struct view properties, enum mqtt_property_id id)
{
    assert(rules[id].shape >= STRING);
    for (struct mqtt_property property; mqtt_next_property(&properties, &property);) {
        if (property.id == id) {
            return property.value;
        }
    }
    return VIEW_NULL;
}

static void put_byte(struct buffer *out, size_t byte)
{
    assert(byte <= UINT8_MAX);
    *buffer_extend(out, 1) = (uint8_t)byte;
}

static void put_varint(struct buffer *out, size_t number)
{
    assert(number < 1 << 28);
    for (; number >= 0x80; number >>= 7) {
        put_byte(out, (number & 0x7f) | 0x80);
    }
    put_byte(out, number);
}

static void put_binary(struct buffer *out, struct view bytes)
{
    assert(bytes.length <= UINT16_MAX);
    buffer_append_be16(out, (uint16_t)bytes.length);
    buffer_append(out, bytes.data, bytes.length);
}

static size_t properties_size(uint8_t version, struct view properties)
{
    size_t size = properties.length;
    return version == MQTT_5 ? size + 1 + (size >= 1 << 7) + (size >= 1 << 14) + (size >= 1 << 21)
                             : 0;
}

static void put_properties(struct buffer *out, uint8_t version, struct view properties)
{
    if (version == MQTT_5) {
        put_varint(out, properties.length);
        buffer_append(out, properties.data, properties.length);
    }
}

void mqtt_put_property(struct buffer *out, const struct mqtt_property *property)
{
    enum shape shape = rules[property->id].shape;
    assert(shape != UNKNOWN);
    put_byte(out, property->id);
    if (shape == PAIR) {
        put_binary(out, property->key);
    }
    if (shape >= STRING) {
        put_binary(out, property->value);
    } else if (shape == VARINT) {
        put_varint(out, property->number);
    } else {
        for (int i = (int)shape - 1; i >= 0; i--) {
            put_byte(out, property->number >> 8 * i & 0xff);
        }
    }
}

void mqtt_put_number(struct buffer *out, enum mqtt_property_id id, uint32_t number)
{
    assert(rules[id].shape < STRING);
    mqtt_put_property(out, &(struct mqtt_property){.id = id, .number = number});
}

void mqtt_put_value(struct buffer *out, enum mqtt_property_id id, struct view value)
{
    assert(rules[id].shape == STRING || rules[id].shape == BINARY);
    mqtt_put_property(out, &(struct mqtt_property){.id = id, .value = value});
}

static uint8_t return_code(enum mqtt_reason reason)
{
    static const uint8_t reasons[] = {MQTT_OK,          MQTT_BAD_VERSION, MQTT_BAD_CLIENT_ID,
                                      MQTT_UNAVAILABLE, MQTT_BAD_LOGIN,   MQTT_NOT_AUTHORIZED};
    const uint8_t *found = memchr(reasons, (int)reason, sizeof reasons);
    return found != NULL ? (uint8_t)(found - reasons) : 3;
}

void mqtt_put_connack(struct buffer *out, uint8_t version, bool is_present, enum mqtt_reason reason,
                      struct view properties)
{
    assert(reason == MQTT_OK || !is_present);
    put_byte(out, MQTT_CONNACK << 4);
    put_varint(out, 2 + properties_size(version, properties));
    put_byte(out, is_present && version != MQTT_3_1);
    put_byte(out, version == MQTT_5 ? reason : return_code(reason));
    put_properties(out, version, properties);
}

void mqtt_put_ack(struct buffer *out, uint8_t version, enum mqtt_type type, uint16_t id,
                  enum mqtt_reason reason)
{
    assert(type >= MQTT_PUBACK && type <= MQTT_PUBCOMP);
    assert(version == MQTT_5 || reason == MQTT_OK || type >= MQTT_PUBREL);
    uint8_t length = version == MQTT_5 && reason != MQTT_OK ? 3 : 2;
    const uint8_t bytes[] = {(uint8_t)(type << 4 | (type == MQTT_PUBREL ? 2 : 0)), length,
                             (uint8_t)(id >> 8), (uint8_t)id, (uint8_t)reason};
    buffer_append(out, bytes, 2U + length);
}

void mqtt_put_suback(struct buffer *out, uint8_t version, enum mqtt_type type, uint16_t id,
                     struct view reasons)
{
    assert(type == MQTT_SUBACK || type == MQTT_UNSUBACK);
    size_t count = version == MQTT_5 || type == MQTT_SUBACK ? reasons.length : 0;
    put_byte(out, type << 4);
    put_varint(out, 2 + properties_size(version, VIEW_EMPTY) + count);
    buffer_append_be16(out, id);
    put_properties(out, version, VIEW_EMPTY);
    for (size_t i = 0; i < count; i++) {
        put_byte(out, version != MQTT_5 && reasons.data[i] > 2 ? MQTT_ERROR : reasons.data[i]);
    }
}

void mqtt_put_notice(struct buffer *out, enum mqtt_type type, enum mqtt_reason reason,
                     struct view properties)
{
    assert(type == MQTT_DISCONNECT || type == MQTT_AUTH);
    put_byte(out, type << 4);
    put_varint(out, 1 + (properties.length > 0 ? properties_size(MQTT_5, properties) : 0));
    put_byte(out, reason);
    if (properties.length > 0) {
        put_properties(out, MQTT_5, properties);
    }
}

void mqtt_put_publish(struct buffer *out, const struct mqtt_packet *packet, bool is_duplicate)
{
    assert(packet->qos <= 2);
    put_byte(out, MQTT_PUBLISH << 4 | is_duplicate << 3 | packet->qos << 1 | packet->retain);
    put_varint(out, (packet->qos > 0 ? 4 : 2) + packet->topic.length +
                        properties_size(packet->version, packet->properties) +
                        packet->payload.length);
    put_binary(out, packet->topic);
    if (packet->qos > 0) {
        buffer_append_be16(out, packet->id);
    }
    put_properties(out, packet->version, packet->properties);
    buffer_append(out, packet->payload.data, packet->payload.length);
}

const char *mqtt_reason_text(enum mqtt_reason reason)
{
    static const char *const texts[UINT8_MAX + 1] = {
        [MQTT_MALFORMED] = "malformed packet",
        [MQTT_PROTOCOL_ERROR] = "protocol error",
        [MQTT_REJECTED] = "the Kafka topic rejected a message",
        [MQTT_BAD_VERSION] = "unsupported protocol version",
        [MQTT_BAD_CLIENT_ID] = "invalid client id",
        [MQTT_BAD_LOGIN] = "bad user name or password",
        [MQTT_NOT_AUTHORIZED] = "not authorized",
        [MQTT_UNAVAILABLE] = "a partition or the MQTT coordinator is unavailable",
        [MQTT_BUSY] = "MQTT's share of ottla.memory.bytes is used up",
        [MQTT_BAD_AUTH_METHOD] = "unsupported authentication method",
        [MQTT_KEEP_ALIVE_TIMEOUT] = "no packet arrived in time",
        [MQTT_TAKEN_OVER] = "another connection took over the session",
        [MQTT_BAD_TOPIC] = "invalid topic name",
        [MQTT_RECEIVE_MAXIMUM_EXCEEDED] = "receive maximum exceeded",
        [MQTT_BAD_ALIAS] = "invalid topic alias",
        [MQTT_TOO_LARGE] = "packet too large",
        [MQTT_QUOTA_EXCEEDED] = "the limit on sessions or retained messages is reached",
        [MQTT_ADMINISTRATIVE] = "disconnected by an administrator",
        [MQTT_MAXIMUM_CONNECT_TIME] = "the login has expired",
    };
    return texts[(uint8_t)reason] != NULL ? texts[(uint8_t)reason] : "unspecified error";
}
