/* The mapping between MQTT messages and Kafka records (docs/reference/mqtt.md). */
#ifndef OTTLA_PROTOCOL_MQTT_RECORD_H
#define OTTLA_PROTOCOL_MQTT_RECORD_H

#include "base/arena.h"
#include "messages/mqtt.h"
#include "protocol/codec.h"
#include "protocol/records.h"

/* The user of a client without a login. */
#define MQTT_ANONYMOUS "ANONYMOUS"

/* Appends the properties of a PUBLISH or will that subscribers get unchanged. */
void mqtt_forwarded_properties(struct view properties, struct buffer *out);

/* Adds the message's record to the batch. */
void mqtt_record_add(struct batch_builder *builder, const struct mqtt_message *message);

/* The partition of a topic's records. All topics of a Sparkplug B edge node go with its NBIRTH. */
int32_t mqtt_record_partition(struct view topic, int32_t partition_count);

/* The QoS that mqtt_record_read gives. */
int8_t mqtt_record_qos(const struct record *record);

/* An upper bound of that record's size. */
size_t mqtt_record_max_bytes(const struct mqtt_message *message);

/* False if the key is no topic name. Views point into the record and `properties`, which is emptied
 * first. Headers that MQTT cannot carry are left out. */
bool mqtt_record_read(const struct record *record, struct buffer *properties,
                      struct mqtt_message *message);

/* The seconds until the message expires, rounded up; 0 if it has, and -1 if it never does. */
int64_t mqtt_message_seconds_left(const struct mqtt_message *message, int64_t now_ms);

/* Whether a subscription's start and No Local allow a message of the log that its filter
 * matches. */
bool mqtt_subscription_wants(const struct mqtt_subscriptions_item *subscription,
                             struct view client_id, const struct mqtt_message *message);

/* Replaces the buffer's contents with a `data` type of mqtt.schema, and returns them. */
struct view mqtt_data_encode(const struct message_type *type, const void *data, struct buffer *out);

/* The reverse. After a failure `data` has its defaults. A type without arrays needs no arena. */
bool mqtt_data_decode(const struct message_type *type, struct view bytes, struct arena *arena,
                      void *data);

#endif
