/* The entities of kafka-configs. The actions return false with the reason in client_failure(). */
#ifndef OTTLA_CLI_TOOLS_CONFIGS_ENTITIES_H
#define OTTLA_CLI_TOOLS_CONFIGS_ENTITIES_H

#include "cli/command/command.h"

struct entity_type {
    const char *name;            /* for --entity-type: "topics" */
    const char *option;          /* "topic"; also the noun in messages */
    const char *defaults_option; /* null: there is no default entity */
    int resource;                /* enum admin_resource; 0: configured by quotas */
    int source;                  /* enum admin_config_source of a resource's own overrides */
    const char *quota_type;
};

/* One entity, or a user and a client. */
struct entities {
    const struct entity_type *types[2];
    int32_t count;
    struct strings names; /* of the first types; "" is the default entity */
    struct props added;
    struct strings deleted;
};

/* Topics, brokers, broker loggers, client metrics and groups. */
MUST_USE bool configs_describe_resources(struct command *command, const struct entities *entities);
MUST_USE bool configs_alter_resource(struct command *command, const struct entities *entities);

/* Users, clients and IP addresses. */
MUST_USE bool configs_describe_quotas(struct command *command, const struct entities *entities);
MUST_USE bool configs_alter_quotas(struct command *command, const struct entities *entities);

#endif
