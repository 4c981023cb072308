/* A Schema Registry with Confluent's REST API, whose state is a Kafka topic. */
#ifndef OTTLA_FEATURES_REGISTRY_REGISTRY_H
#define OTTLA_FEATURES_REGISTRY_REGISTRY_H

#include "features/http/api/call.h"
#include "client/config.h"
#include "client/schemas/remote_registry.h"

struct registry;

enum { REGISTRY_REMOTE_MS = 5000 }; /* for one schema with its references */

/* How a new schema is checked; see struct schema_source. */
enum strictness { CHECK_NOTHING, CHECK_LENIENTLY, CHECK_DEFAULTS, CHECK_STRICTLY };

/* The strings must outlive the registry. */
struct registry_settings {
    const char *topic;
    const char *group; /* in which Confluent's registry elects its leader */
    const char *level; /* the default compatibility level */
    int32_t replication_factor;
    int32_t search_limit; /* of GET /schemas */
    bool is_mode_mutable;
    enum strictness strictness;
    bool validates_fields;              /* against confluent:reserved */
    const struct client_config *client; /* null: the broker that makes the calls */
    struct remote_registry remote;      /* for records, if it has URLs */
};

extern const struct registry_settings registry_defaults;

/* The names of the compatibility levels; ends with null. */
extern const char *const registry_levels[];

/* Its calls need a registry as their `service`. */
extern const struct http_api registry_api;

/* Connects with the first request. registry_api.close frees it. */
struct registry *registry_new(const struct registry_settings *settings);

/* For serde.c. */
struct store *registry_store(struct registry *registry);

/* The name of the topic with its state. */
const char *registry_topic(const struct registry *registry);

/* Whether the broker's settings name another registry. */
bool registry_has_external(const struct registry *registry);

/* That registry; it has no URLs if there is none. */
struct remote_registry registry_external(const struct registry *registry);

#endif
