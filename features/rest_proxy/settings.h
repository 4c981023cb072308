/* The REST Proxy's settings, under the keys of Confluent's. */
#ifndef OTTLA_FEATURES_REST_PROXY_SETTINGS_H
#define OTTLA_FEATURES_REST_PROXY_SETTINGS_H

#include "client/records/settings.h"
#include "client/schemas/remote_registry.h"

enum { REST_READ_MAX_MS = 30000 };

struct rest_settings {
    struct strings advertised; /* URLs for links */
    const char *host;          /* for links; may be null */
    bool has_v2;
    bool has_v3;
    int32_t read_ms;
    int32_t read_min_bytes; /* below 1: a read lasts its whole time */
    int32_t read_max_bytes;
    int32_t instance_timeout_ms;
    int32_t request_max_bytes; /* of a body, or of one record of a v3 stream */
    int32_t idle_ms;
    bool has_idle_ms;     /* it is set, so it applies to connections too */
    int32_t sticky_bytes; /* batch.size */
    int32_t delivery_ms;
    enum compression compression;
    struct consumer_settings consumer; /* of new instances */
    struct remote_registry registry;   /* without URLs: the broker's own */
};

/* Takes the properties that it knows. Returns an error message, or null. */
MUST_USE const char *rest_settings_read(struct arena *arena, struct props *props,
                                        const char *default_registry,
                                        struct rest_settings *settings);

/* Whether it asks for a protection that a broker's proxy would not give. */
bool rest_setting_restricts_access(const struct prop *prop);

#endif
