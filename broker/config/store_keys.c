/* The list is Kafka's SslConfigs.RECONFIGURABLE_CONFIGS. */
#include "broker/config/store_keys.h"

#include <assert.h>
#include <string.h>

#include "broker/config/listener_keys.h"

static const enum config_key keys[] = {
    CONFIG_SSL_KEYSTORE_TYPE,       CONFIG_SSL_KEYSTORE_LOCATION,
    CONFIG_SSL_KEYSTORE_PASSWORD,   CONFIG_SSL_KEY_PASSWORD,
    CONFIG_SSL_KEYSTORE_KEY,        CONFIG_SSL_KEYSTORE_CERTIFICATE_CHAIN,
    CONFIG_SSL_TRUSTSTORE_TYPE,     CONFIG_SSL_TRUSTSTORE_LOCATION,
    CONFIG_SSL_TRUSTSTORE_PASSWORD, CONFIG_SSL_TRUSTSTORE_CERTIFICATES};

bool store_key_is_dynamic(enum config_key key)
{
    assert(key < CONFIG_KEY_COUNT);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (keys[i] == key) {
            return true;
        }
    }
    return false;
}

bool store_key_parse(struct view name, struct view *listener, enum config_key *key)
{
    size_t prefix = strlen(LISTENER_KEY_PREFIX);
    assert(listener != NULL && key != NULL);
    if (name.length < prefix || !view_is(view_slice(name, 0, prefix), LISTENER_KEY_PREFIX)) {
        return false;
    }
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        size_t length = strlen(config_keys[keys[i]].name);
        if (name.length > prefix + 1 + length && name.data[name.length - length - 1] == '.' &&
            view_is(view_slice(name, name.length - length, length), config_keys[keys[i]].name)) {
            *listener = view_slice(name, prefix, name.length - prefix - 1 - length);
            *key = keys[i];
            return listener->length <= STORE_LISTENER_MAX_BYTES;
        }
    }
    return false;
}
