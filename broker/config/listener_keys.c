/* A listener's own keys are among the configuration's extra names. */
#include "broker/config/listener_keys.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "broker/config/listeners.h"
#include "broker/config/value.h"

static int folded(uint8_t letter)
{
    return letter == '_' || letter == '-' ? '.' : tolower(letter);
}

static bool names_key_of(struct view name, struct view listener, const char *key)
{
    size_t prefix = strlen(LISTENER_KEY_PREFIX);
    size_t key_at = prefix + listener.length + 1;
    bool is_same = name.length == key_at + strlen(key) &&
                   memcmp(name.data, LISTENER_KEY_PREFIX, prefix) == 0 &&
                   name.data[key_at - 1] == '.' &&
                   memcmp(name.data + key_at, key, strlen(key)) == 0;
    for (size_t i = 0; i < listener.length && is_same; i++) {
        is_same = folded(name.data[prefix + i]) == folded(listener.data[i]);
    }
    return is_same;
}

bool listener_key_names(struct view name, struct view listener, enum config_key key)
{
    return names_key_of(name, listener, config_keys[key].name);
}

struct listener_value listener_value(const struct config *config, struct view listener,
                                     enum config_key key)
{
    assert(key < BROKER_CONFIG_COUNT);
    struct listener_value found = {view_text(config_keys[key].name), config_text(config, key)};
    struct view name;
    struct view value;
    /* Stronger sources come later. */
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        if (names_key_of(name, listener, config_keys[key].name)) {
            found = (struct listener_value){name, value, true};
        }
    }
    found.value = found.value.data != NULL ? config_trim(found.value) : VIEW_NULL;
    return found;
}

bool listener_key_is_used(enum config_key key)
{
    assert(key < BROKER_CONFIG_COUNT);
    const char *name = config_keys[key].name;
    return (strncmp(name, "ssl.", strlen("ssl.")) == 0 ||
            strncmp(name, "sasl.", strlen("sasl.")) == 0 ||
            strncmp(name, "ottla.oauth.", strlen("ottla.oauth.")) == 0 ||
            key == CONFIG_OTTLA_SSL_ALLOW_WEAK_CERTIFICATES ||
            key == CONFIG_CONNECTIONS_MAX_REAUTH_MS) &&
           config_keys[key].status == CONFIG_STATUS_SUPPORTED;
}

bool listener_needs_certificate(const struct config *config, const struct listener *listener)
{
    struct listener_value auth = listener_value(config, listener->name, CONFIG_SSL_CLIENT_AUTH);
    return auth.value.length == strlen("required") &&
           strncasecmp((const char *)auth.value.data, "required", auth.value.length) == 0 &&
           (listener->protocol == SECURITY_SSL ||
            (listener->protocol == SECURITY_SASL_SSL && auth.is_own));
}

bool listener_needs_login(const struct config *config, const struct listener *listener)
{
    return listener->protocol >= SECURITY_SASL_PLAINTEXT ||
           listener_needs_certificate(config, listener);
}
