/* The server's codec for MQTT 3.1, 3.1.1 and 5.0. Decoding allocates nothing: views point into the
 * input. Errors are the reason codes of MQTT 5 in all versions. */
#ifndef OTTLA_PROTOCOL_MQTT_PACKET_H
#define OTTLA_PROTOCOL_MQTT_PACKET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/view.h"

enum { MQTT_3_1 = 3, MQTT_3_1_1 = 4, MQTT_5 = 5 };

enum mqtt_type {
    MQTT_CONNECT = 1,
    MQTT_CONNACK,
    MQTT_PUBLISH,
    MQTT_PUBACK,
    MQTT_PUBREC,
    MQTT_PUBREL,
    MQTT_PUBCOMP,
    MQTT_SUBSCRIBE,
    MQTT_SUBACK,
    MQTT_UNSUBSCRIBE,
    MQTT_UNSUBACK,
    MQTT_PINGREQ,
    MQTT_PINGRESP,
    MQTT_DISCONNECT,
    MQTT_AUTH,
};

enum mqtt_reason {
    MQTT_OK = 0,
    MQTT_NO_SUBSCRIPTION = 0x11,
    MQTT_CONTINUE_AUTH = 0x18,
    MQTT_REAUTHENTICATE = 0x19,
    MQTT_ERROR = 0x80,
    MQTT_MALFORMED = 0x81,
    MQTT_PROTOCOL_ERROR = 0x82,
    MQTT_REJECTED = 0x83,
    MQTT_BAD_VERSION = 0x84,
    MQTT_BAD_CLIENT_ID = 0x85,
    MQTT_BAD_LOGIN = 0x86,
    MQTT_NOT_AUTHORIZED = 0x87,
    MQTT_UNAVAILABLE = 0x88,
    MQTT_BUSY = 0x89,
    MQTT_SHUTTING_DOWN = 0x8b,
    MQTT_BAD_AUTH_METHOD = 0x8c,
    MQTT_KEEP_ALIVE_TIMEOUT = 0x8d,
    MQTT_TAKEN_OVER = 0x8e,
    MQTT_BAD_TOPIC = 0x90,
    MQTT_ID_NOT_FOUND = 0x92,
    MQTT_RECEIVE_MAXIMUM_EXCEEDED = 0x93,
    MQTT_BAD_ALIAS = 0x94,
    MQTT_TOO_LARGE = 0x95,
    MQTT_QUOTA_EXCEEDED = 0x97,
    MQTT_ADMINISTRATIVE = 0x98,
    MQTT_MAXIMUM_CONNECT_TIME = 0xa0,
};

enum mqtt_property_id {
    MQTT_PAYLOAD_FORMAT = 1,
    MQTT_MESSAGE_EXPIRY = 2,
    MQTT_CONTENT_TYPE = 3,
    MQTT_RESPONSE_TOPIC = 8,
    MQTT_CORRELATION_DATA = 9,
    MQTT_SUBSCRIPTION_ID = 11,
    MQTT_SESSION_EXPIRY = 17,
    MQTT_ASSIGNED_CLIENT_ID = 18,
    MQTT_AUTH_METHOD = 21,
    MQTT_AUTH_DATA = 22,
    MQTT_REQUEST_PROBLEM = 23,
    MQTT_WILL_DELAY = 24,
    MQTT_REQUEST_RESPONSE = 25,
    MQTT_SERVER_REFERENCE = 28,
    MQTT_REASON_STRING = 31,
    MQTT_RECEIVE_MAXIMUM = 33,
    MQTT_ALIAS_MAXIMUM = 34,
    MQTT_ALIAS = 35,
    MQTT_USER_PROPERTY = 38,
    MQTT_MAXIMUM_PACKET = 39,
    MQTT_PROPERTY_END,
};

/* Subscription options. */
enum {
    MQTT_QOS_MASK = 3,
    MQTT_NO_LOCAL = 4,
    MQTT_RETAIN_AS_PUBLISHED = 8,
    MQTT_RETAINED_IF_NEW = 16,
    MQTT_RETAINED_NEVER = 32,
};

struct mqtt_property {
    enum mqtt_property_id id;
    uint32_t number;
    struct view value;
    struct view key; /* of a user property */
};

/* A field that the packet lacks is zero or the null view. */
struct mqtt_packet {
    enum mqtt_type type;
    uint8_t version; /* of a CONNECT, also after an error; 0: it is not MQTT */
    uint8_t reason;
    uint8_t qos; /* this, `retain`, `topic` and `payload` also describe the will of a CONNECT */
    bool retain;
    bool is_duplicate;
    bool is_clean;
    bool is_bridge; /* Mosquitto's mark: the top bit of the protocol level of MQTT 3 */
    uint16_t id;
    uint16_t keep_alive_s;
    struct view topic;
    struct view payload; /* or the filters, for mqtt_next_filter */
    struct view properties;
    struct view will_properties;
    struct view client_id;
    struct view user;
    struct view password;
};

/* The size of the packet at the start of the input; 0 if its fixed header is incomplete. */
enum mqtt_reason mqtt_packet_size(struct view input, size_t *size);

/* Decodes and validates one whole packet of a client. `version` is 0 before the CONNECT. After an
 * error the packet has only its version. */
enum mqtt_reason mqtt_packet_decode(struct view bytes, uint8_t version, struct mqtt_packet *packet);

/* Takes a filter of a decoded packet. `options` is null for UNSUBSCRIBE. */
struct view mqtt_next_filter(struct view *filters, uint8_t *options);

/* Takes the next property; false at the end, or if it is malformed. */
bool mqtt_next_property(struct view *properties, struct mqtt_property *property);

/* The value of a property; `absent` or the null view without it. */
int64_t mqtt_property_number(struct view properties, enum mqtt_property_id id, int64_t absent);
struct view mqtt_property_value(struct view properties, enum mqtt_property_id id);

/* These append a property. */
void mqtt_put_property(struct buffer *out, const struct mqtt_property *property);
void mqtt_put_number(struct buffer *out, enum mqtt_property_id id, uint32_t number);
void mqtt_put_value(struct buffer *out, enum mqtt_property_id id, struct view value);

/* These append a packet. An ack is a PUBACK, PUBREC, PUBREL or PUBCOMP; a suback may be an
 * UNSUBACK; a notice is a DISCONNECT or AUTH of MQTT 5. */
void mqtt_put_connack(struct buffer *out, uint8_t version, bool is_present, enum mqtt_reason reason,
                      struct view properties);
void mqtt_put_ack(struct buffer *out, uint8_t version, enum mqtt_type type, uint16_t id,
                  enum mqtt_reason reason);
void mqtt_put_suback(struct buffer *out, uint8_t version, enum mqtt_type type, uint16_t id,
                     struct view reasons);
void mqtt_put_notice(struct buffer *out, enum mqtt_type type, enum mqtt_reason reason,
                     struct view properties);
void mqtt_put_publish(struct buffer *out, const struct mqtt_packet *packet, bool is_duplicate);

/* The meaning of an error, for the log. */
const char *mqtt_reason_text(enum mqtt_reason reason);

#endif
