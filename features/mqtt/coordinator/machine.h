/* The MQTT coordinator: a pure state machine for sessions, wills, shared subscriptions and retained
 * messages (docs/internals/coordinators.md). It changes its state at once and emits records, so its
 * host holds each response until the batch of mqtt_machine_barrier has committed. */
#ifndef OTTLA_FEATURES_MQTT_COORDINATOR_MACHINE_H
#define OTTLA_FEATURES_MQTT_COORDINATOR_MACHINE_H

#include "base/arena.h"
#include "broker/coordinator/common/exchange.h"
#include "messages/mqtt.h"
#include "protocol/mqtt/packet.h"

/* `name` is the client id unless noted. Each operation can be repeated. */
enum mqtt_operation_kind {
    MQTT_VERIFY, /* does the connection still own the session? */
    MQTT_ATTACH, /* body: MqttSession. MQTT_BUSY names the connection that owns it */
    MQTT_SAVE,   /* body: MqttProgress. Items of the result: an MqttGroup for each share */
    MQTT_DETACH, /* a last save */
    MQTT_LOOKUP, /* name: a filter; body: the topic to continue after. Items: retained messages */
    MQTT_RETAIN, /* body: MqttMessage. The host writes its record, and retains it if it says so */
};

enum { MQTT_CLEAN_START = 1, MQTT_FORCE = 2, MQTT_DISCARD_WILL = 4 };

enum mqtt_delivery_state {
    MQTT_QUEUED,   /* of a shared subscription, and never sent */
    MQTT_SENT,     /* awaits PUBACK or PUBREC */
    MQTT_RELEASED, /* awaits PUBCOMP */
};

enum {
    MQTT_LIST_CLIENTS,
    MQTT_LIST_SESSIONS,
    MQTT_LIST_RETAINED,
    MQTT_ONE_SESSION,
    MQTT_ONE_RETAINED
};

/* A long list of subscriptions is stored in parts, so that a change writes only its own. */
enum { MQTT_PARTS = 256, MQTT_PART_SERIALS = 16 };

static inline uint8_t mqtt_part_of(uint32_t serial)
{
    return (uint8_t)(serial / MQTT_PART_SERIALS % MQTT_PARTS);
}

/* In a set of MQTT_PARTS bits. */
static inline bool mqtt_has_part(const uint8_t *parts, uint8_t part)
{
    return (parts[part / 8] >> part % 8 & 1) != 0;
}

struct mqtt_machine;

/* Also the type of the limits, where `clients` is unused. */
struct mqtt_usage {
    size_t clients;
    size_t sessions; /* persistent ones */
    size_t session_bytes;
    size_t retained;
    size_t retained_bytes;
};

struct mqtt_machine_host {
    void *owner;
    void (*append)(void *owner, const struct coordinator_batch *batch);
    /* Publishes a will, an MqttMessage that lives until the later mqtt_machine_will_done. */
    void (*publish)(void *owner, int64_t id, struct view will);
    struct mqtt_usage limits;
    int64_t lease_ms;
};

/* The `owner` of its host. */
void *mqtt_machine_owner(const struct mqtt_machine *self);

/* The life cycle and events, as in struct coordinator_type. Replay is false for a bad record. */
struct mqtt_machine *mqtt_machine_new(const struct mqtt_machine_host *host);
void mqtt_machine_free(struct mqtt_machine *machine);
bool mqtt_machine_replay(struct mqtt_machine *machine, struct view key, struct view value);
void mqtt_machine_loaded(struct mqtt_machine *machine, int64_t now_ms);
void mqtt_machine_flush(struct mqtt_machine *machine);
void mqtt_machine_committed(struct mqtt_machine *machine, uint64_t batch_id);
void mqtt_machine_tick(void *self, int64_t now_ms);
int64_t mqtt_machine_deadline_ms(const void *self);
void mqtt_machine_clock_set(void *self, int64_t by_ms);

/* The id of the batch that has, or will have, the latest change. */
uint64_t mqtt_machine_barrier(const struct mqtt_machine *machine);

/* Renews the lease and runs the operations. The arena must have no limit. */
void mqtt_machine_request(struct mqtt_machine *machine, const struct mqtt_state_request *request,
                          int64_t now_ms, struct arena *arena,
                          struct mqtt_state_response *response);

/* Forgets a will that was published or rejected. */
void mqtt_machine_will_done(struct mqtt_machine *machine, int64_t id);

/* Whether the limits allow this retained message beside the `reserved` ones. Sets its growth. */
bool mqtt_machine_may_retain(const struct mqtt_machine *machine, const struct mqtt_message *message,
                             const struct mqtt_usage *reserved, struct mqtt_usage *growth);

/* Stores a message whose record has committed. An empty payload removes the stored one. */
void mqtt_machine_retain(struct mqtt_machine *machine, const struct mqtt_message *message);

/* Removes a retained message. False if there is none. */
bool mqtt_machine_remove_retained(struct mqtt_machine *machine, struct view topic);

/* Null if there is none. Valid until the next event. */
const struct mqtt_session *mqtt_machine_session(struct mqtt_machine *machine, struct view id);

/* Ends an existing session as if it had expired. */
void mqtt_machine_end_session(struct mqtt_machine *machine, struct view id);

/* The current counts. */
struct mqtt_usage mqtt_machine_usage(const struct mqtt_machine *machine);

/* One page of a list, copied into the arena. */
void mqtt_machine_describe(struct mqtt_machine *machine,
                           const struct describe_mqtt_request *request, struct arena *arena,
                           struct describe_mqtt_response *response);

#endif
