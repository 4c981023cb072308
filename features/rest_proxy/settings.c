/* A Kafka client's key may have no prefix, "client.", or that of its kind; the later one wins. */
#include "features/rest_proxy/settings.h"

#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "client/records/bulk_write.h"

enum { MIB = 1024 * 1024 };

static const char *read_consumer(struct arena *arena, struct props *props,
                                 struct consumer_settings *settings)
{
    static const char *const prefixes[] = {"", "client.", "consumer.", NULL};
    struct props own = props_below(arena, props, prefixes);
    props_set(arena, &own, "group.id", "unset");
    props_set(arena, &own, "fetch.min.bytes", "1");
    const char *error = consumer_settings_read(arena, &own, settings);
    EACH(prop, own) {
        prop->is_used &=
            !same_text(prop->key, "group.id") && !same_text(prop->key, "fetch.min.bytes");
    }
    props_mark_below(arena, props, prefixes, own);
    return error == NULL && settings->instance_id != NULL
               ? "group.instance.id cannot be shared by all consumer instances"
               : error;
}

static const char *read_producer(struct arena *arena, struct props *props,
                                 struct rest_settings *settings)
{
    static const char *const prefixes[] = {"", "client.", "producer.", NULL};
    struct props own = props_below(arena, props, prefixes);
    struct prop type = {"compression.type", props_take(&own, "compression.type")};
    struct producer_settings producer;
    const char *timeout_error =
        props_take_int(arena, &own, "delivery.timeout.ms", 1, &settings->delivery_ms);
    const char *size_error = props_take_int(arena, &own, "batch.size", 0, &settings->sticky_bytes);
    settings->sticky_bytes = settings->sticky_bytes > 0 ? settings->sticky_bytes : 1;
    props_mark_below(arena, props, prefixes, own);
    const char *error =
        producer_settings_read(arena, &(struct props){&type, type.value != NULL}, &producer);
    settings->compression = producer.compression;
    error = error != NULL ? error : size_error;
    return error != NULL ? error : timeout_error;
}

static struct remote_registry read_registry(struct arena *arena, struct props *props,
                                            const char *default_url)
{
    static const char *const prefixes[] = {"", "client.", NULL};
    struct props own = props_below(arena, props, prefixes);
    const char *url = props_take(&own, "schema.registry.url");
    struct remote_registry registry =
        remote_configure(arena, &own, url != NULL ? url : default_url, default_url);
    if (registry.login != NULL) {
        props_take(&own, "basic.auth.credentials.source");
    }
    props_mark_below(arena, props, prefixes, own);
    return registry;
}

const char *rest_settings_read(struct arena *arena, struct props *props,
                               const char *default_registry, struct rest_settings *settings)
{
    const char *advertised = props_take(props, "advertised.listeners");
    const char *host = props_take(props, "host.name");
    *settings = (struct rest_settings){
        .advertised = text_split(arena, advertised != NULL ? advertised : "", ','),
        .host = host != NULL && *host != 0 ? text_trim(arena, host) : NULL,
        .has_v2 = true,
        .has_v3 = true,
        .read_ms = 1000,
        .read_max_bytes = 64 * MIB,
        .instance_timeout_ms = 300000,
        .request_max_bytes = 64 * MIB,
        .idle_ms = 30000,
        .has_idle_ms = props_take(props, "idle.timeout.ms") != NULL,
        .sticky_bytes = 16384,
        .delivery_ms = BULK_TIMEOUT_MS,
        .registry = read_registry(arena, props, default_registry)};
    const char *errors[] = {
        settings->registry.error,
        props_take_bool(arena, props, "api.v2.enable", &settings->has_v2),
        props_take_bool(arena, props, "api.v3.enable", &settings->has_v3),
        props_take_int(arena, props, "consumer.request.timeout.ms", 0, &settings->read_ms),
        props_take_int(arena, props, "fetch.min.bytes", -1, &settings->read_min_bytes),
        props_take_int(arena, props, "consumer.request.max.bytes", 1, &settings->read_max_bytes),
        props_take_int(arena, props, "consumer.instance.timeout.ms", 1,
                       &settings->instance_timeout_ms),
        read_consumer(arena, props, &settings->consumer),
        props_take_int(arena, props, "request.max.bytes", 1, &settings->request_max_bytes),
        props_take_int(arena, props, "idle.timeout.ms", 1, &settings->idle_ms),
        read_producer(arena, props, settings),
    };
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i] != NULL) {
            return errors[i];
        }
    }
    EACH(prop, *props) { /* to ignore these would open routes that the operator has closed */
        if (text_starts_with(prop->key, "api.endpoints.") && *prop->value != 0) {
            return text_format(arena, "%s is not supported. Use ACLs, or api.v3.enable=false",
                               prop->key);
        }
    }
    if (settings->read_ms > REST_READ_MAX_MS) {
        log_warn("rest", "consumer.request.timeout.ms is lowered to %d.", REST_READ_MAX_MS);
    }
    return NULL;
}

bool rest_setting_restricts_access(const struct prop *prop)
{
    return (strcmp(prop->key, "authentication.method") == 0 &&
            strcasecmp(prop->value, "NONE") != 0) ||
           text_starts_with(prop->key, "confluent.rest.auth") ||
           same_text(prop->key, "rest.servlet.initializor.classes") ||
           text_starts_with(prop->key, "api.endpoints.") ||
           strstr(prop->key, "extension.class") != NULL;
}
