/* The rules of ottla.mqtt.topic.rules and ottla.mqtt.access.rules. Pure and immutable. */
#ifndef OTTLA_FEATURES_MQTT_RULES_H
#define OTTLA_FEATURES_MQTT_RULES_H

#include "base/arena.h"
#include "broker/config/config.h"
#include "broker/config/syntax/mqtt_access.h"

enum { MQTT_MAX_TOPICS = 64 }; /* so that a set of them is a bit mask */

struct mqtt_rules {
    struct view *topics; /* the distinct Kafka topics; the default one is first */
    int topic_count;
    struct topic_rule *mapping;
    uint32_t mapping_count;
    struct mqtt_access access; /* the static value */
};

struct mqtt_question {
    struct view user;
    struct view client_id;
    enum mqtt_right right;
    struct view name;   /* a topic name or a filter */
    bool needs_all;     /* a denied part of the filter denies it */
    struct view groups; /* as in struct principal */
};

/* False, with a log line, for an invalid rule. Views point into the configuration. */
bool mqtt_rules_read(const struct config *config, struct arena *arena, struct mqtt_rules *rules);

/* The index of the Kafka topic that holds an MQTT topic. */
int mqtt_rules_topic(const struct mqtt_rules *rules, struct view topic);

/* The set of Kafka topics that can hold a match of the filter. */
uint64_t mqtt_rules_topics(const struct mqtt_rules *rules, struct view filter);

/* Whether an allow rule covers the name, and no deny rule does. */
bool mqtt_rules_allow(const struct mqtt_access *access, const struct mqtt_question *question);

#endif
