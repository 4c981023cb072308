/* Either an authorizer restricts the devices, or they have users that no Kafka listener knows. */
#include "broker/config/mqtt_logins.h"

#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "broker/config/carried.h"
#include "broker/config/listener_keys.h"
#include "broker/config/listeners.h"

const char *mqtt_logins_objection(const struct config *config, bool has_login_elsewhere)
{
    struct view name = config_text(config, CONFIG_OTTLA_MQTT_LISTENER_NAME);
    struct listeners listeners;
    struct view why;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    struct view mechanisms =
        name.length > 0 ? listener_value(config, name, CONFIG_SASL_ENABLED_MECHANISMS).value : name;
    bool has_login = has_login_elsewhere;
    /* All listeners have the same SCRAM users. */
    bool shares_users =
        name.length == 0 ||
        strcasestr((const char *)arena_format(&arena, "%.*s", VIEW_PRINT(mechanisms)).data,
                   "SCRAM");
    /* The start reports invalid listeners. */
    bool is_valid = listeners_resolve(config, "localhost", &arena, &listeners, &why) == STATUS_OK;
    for (int i = 0; is_valid && i < listeners.count; i++) {
        const struct listener *at = &listeners.items[i];
        has_login |= !at->is_controller && listener_needs_login(config, at);
        shares_users |=
            at->name.length == name.length &&
            strncasecmp((const char *)at->name.data, (const char *)name.data, name.length) == 0;
    }
    arena_free(&arena);
    return has_login && shares_users && !carried_acls_are_enforced(config)
               ? "ottla.mqtt.access.rules needs authorizer.class.name, or a device's login could "
                 "read all messages through Kafka or HTTP. See docs/guide/mqtt.md."
               : NULL;
}

bool mqtt_logins_check(const struct config *config)
{
    bool has_rules = config_text(config, CONFIG_OTTLA_MQTT_ACCESS_RULES).data != NULL &&
                     config_text(config, CONFIG_OTTLA_MQTT_LISTENERS).length > 0;
    const char *objection = has_rules ? mqtt_logins_objection(config, false) : NULL;
    if (objection != NULL) {
        log_error("config", "%s", objection);
    }
    return objection == NULL;
}
