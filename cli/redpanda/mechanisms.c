/* Only SCRAM works from Redpanda's properties alone. The others need Kafka's keys. */
#include "cli/redpanda/mechanisms.h"

#include <string.h>

#include "broker/security/sasl_settings.h"
#include "security/setting.h"

#define SCRAM "SCRAM-SHA-256,SCRAM-SHA-512"

static bool is_set_up(struct arena *arena, const struct config *config, const char *listener,
                      const char *name)
{
    enum sasl_mechanism mechanism;
    struct listener_settings own;
    struct security_failure failure;
    if (!sasl_mechanism_parse(view_text(name), &mechanism)) {
        return false;
    }
    if (text_is_listed(SCRAM, name) ||
        !listener_settings_init(&own, config, view_text(listener), mechanism, arena, &failure)) {
        return true; /* the broker reports the failure */
    }
    if (mechanism != SASL_OAUTHBEARER) {
        return own.settings.jaas != NULL;
    }
    return setting_of(&own.settings, "sasl.oauthbearer.jwks.endpoint.url").value != NULL ||
           setting_of(&own.settings, "sasl.server.callback.handler.class").value != NULL;
}

struct strings mechanisms_derive(struct arena *arena, struct props *props,
                                 const struct config *config, struct broker_keys *derived)
{
    struct strings wanted = broker_keys_take_list(arena, props, "sasl_mechanisms");
    struct strings of_http = broker_keys_take_list(arena, props, "http_authentication");
    const char *mapping = props_take(props, "redpanda.oidc_principal_mapping");
    struct strings enabled = {0};
    struct strings unmet = {0};
    EACH(item, wanted) {
        const char *name = text_upper(arena, *item);
        bool works = true;
        EACH(listener, derived->login_listeners) {
            works &= strcmp(name, "SCRAM") == 0 || is_set_up(arena, config, *listener, name);
        }
        if (works) {
            strings_add(arena, &enabled, strcmp(name, "SCRAM") == 0 ? SCRAM : name);
        } else {
            strings_add(arena, &unmet, text_format(arena, "redpanda.sasl_mechanisms=%s", *item));
        }
    }
    const char *list = enabled.count > 0 ? strings_join(arena, enabled, ",") : SCRAM;
    bool takes_tokens = derived->has_login && text_is_listed(list, "OAUTHBEARER");
    bool takes_passwords = strstr(list, "SCRAM") != NULL || strstr(list, "PLAIN") != NULL;
    if (derived->has_login) {
        props_set(arena, &derived->keys, "sasl.enabled.mechanisms", list);
    }
    /* The HTTP ports take the logins of the Kafka listeners. */
    if (strings_contain(of_http, "OIDC") &&
        (!takes_tokens || (takes_passwords && !strings_contain(of_http, "BASIC")))) {
        strings_add(arena, &unmet, "redpanda.http_authentication");
    }
    if (takes_tokens && mapping != NULL && mapping[0] != '\0' && strcmp(mapping, "$.sub") != 0 &&
        config_origin(config, CONFIG_SASL_OAUTHBEARER_SUB_CLAIM_NAME) == CONFIG_ORIGIN_DEFAULT) {
        strings_add(arena, &unmet, "redpanda.oidc_principal_mapping");
    }
    return unmet;
}
