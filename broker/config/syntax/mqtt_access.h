/* The syntax of ottla.mqtt.access.rules. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_MQTT_ACCESS_H
#define OTTLA_BROKER_CONFIG_SYNTAX_MQTT_ACCESS_H

#include "base/arena.h"

enum mqtt_right { MQTT_READ = 1, MQTT_WRITE = 2 };

struct mqtt_access_rule {
    struct view user;
    struct view filter;
    unsigned rights;
    bool allows;
};

struct mqtt_access {
    struct mqtt_access_rule *rules;
    uint32_t count;
    bool is_set;
};

/* Reads the key's value, which may be null; views point into it. Returns the null view, or an error
 * message, and then the result denies everything. */
struct view mqtt_access_parse(struct view text, struct arena *arena, struct mqtt_access *access);

/* Whether a rule may have this topic filter. */
bool mqtt_rule_is_filter(struct view text);

#endif
