/* The keys that guard a topic: deletion protection, read-only, and retention groups. */
#ifndef OTTLA_BROKER_CONFIG_GUARDS_H
#define OTTLA_BROKER_CONFIG_GUARDS_H

#include "broker/config/topic_config.h"

enum { RETENTION_MAX_GROUPS = 32 };

struct retention_groups {
    struct view text; /* the whole value */
    struct view ids[RETENTION_MAX_GROUPS];
    int count;
    bool has_more; /* the value is invalid */
};

/* Whether this topic or broker key is a guard. AlterConfigs keeps these unless it names them. */
bool guard_is_key(enum config_key key);

/* The ids in ottla.retention.groups, as views into the override. */
struct retention_groups guard_retention_groups(const struct topic_override *overrides,
                                               uint32_t count);

#endif
