/* Describing and altering the configuration of topics, brokers, loggers, groups and client
 * metrics. */
#ifndef OTTLA_CLIENT_ADMIN_CONFIGS_H
#define OTTLA_CLIENT_ADMIN_CONFIGS_H

#include "client/admin/list_call.h"
#include "client/admin/partitions.h"

/* The values are those of the protocol. */
enum admin_resource {
    ADMIN_TOPIC = 2,
    ADMIN_BROKER = 4, /* named by its id, or "" for the cluster-wide defaults */
    ADMIN_BROKER_LOGGER = 8,
    ADMIN_CLIENT_METRICS = 16,
    ADMIN_GROUP = 32,
};

enum admin_config_source {
    ADMIN_SOURCE_TOPIC = 1,
    ADMIN_SOURCE_BROKER = 2,
    ADMIN_SOURCE_DEFAULT_BROKER = 3,
    ADMIN_SOURCE_STATIC_BROKER = 4,
    ADMIN_SOURCE_DEFAULT = 5,
    ADMIN_SOURCE_BROKER_LOGGER = 6,
    ADMIN_SOURCE_CLIENT_METRICS = 7,
    ADMIN_SOURCE_GROUP = 8,
};

struct admin_config {
    const char *name;
    const char *value; /* null: unset or sensitive */
    int8_t source;     /* enum admin_config_source */
    bool is_sensitive;
    bool is_read_only;
    struct {
        struct admin_config *items;
        int32_t count;
    } synonyms; /* in order of precedence; only name, value and source are set */
};

struct resource_config {
    const char *name;
    struct failure failure;
    struct {
        struct admin_config *items;
        int32_t count;
    } entries; /* sorted by name */
};

struct resource_configs {
    struct resource_config *items;
    int32_t count;
};

struct config_change {
    const char *name; /* of the resource */
    struct props set;
    struct strings deleted;
};

struct config_changes {
    struct config_change *items;
    int32_t count;
    bool validates_only;
};

/* "DYNAMIC_TOPIC_CONFIG" */
const char *admin_config_source_name(int source);

/* Describes resources of one type. There is a result for each name. */
MUST_USE bool admin_describe_configs(struct client *client, struct arena *arena,
                                     enum admin_resource type, struct strings names,
                                     bool includes_synonyms, struct resource_configs *configs);

/* The value of a key, or null. */
const char *admin_config_value(const struct resource_config *config, const char *key);

/* The largest batch that the topic takes; 0 if the client cannot learn that. */
int32_t admin_max_batch_bytes(struct client *client, const char *topic);

/* Sets and deletes keys with IncrementalAlterConfigs. A single broker needs a call of its own. */
struct list_result *admin_alter_configs(struct client *client, struct arena *arena,
                                        enum admin_resource type, struct config_changes changes);

/* The same for one resource, whose failure becomes the client's. */
MUST_USE bool admin_alter_config(struct client *client, struct arena *arena,
                                 enum admin_resource type, const char *name, struct props set,
                                 struct strings deleted);

/* Adds items to a list among the brokers' dynamic defaults, or removes them, atomically. */
MUST_USE bool admin_alter_default_list(struct client *client, struct arena *arena, const char *key,
                                       const char *items, bool adds);

/* Whether the cluster would accept these values. It changes nothing. */
MUST_USE bool admin_validate_config(struct client *client, struct arena *arena,
                                    enum admin_resource type, const char *name, struct props set);

/* The names of the resources of a type, from ListConfigResources (KIP-1142). */
MUST_USE bool admin_list_config_resources(struct client *client, struct arena *arena,
                                          enum admin_resource type, struct strings *names);

#endif
