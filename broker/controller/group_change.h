/* A change of one group's configuration. Internal to the controller. */
#ifndef OTTLA_BROKER_CONTROLLER_GROUP_CHANGE_H
#define OTTLA_BROKER_CONTROLLER_GROUP_CHANGE_H

#include "broker/controller/topic_change.h"

enum {
    GROUP_CONFIG_MAX_TEXT_BYTES = 1024,          /* of a group id, and of a value */
    GROUP_CONFIG_MAX_RECORD_BYTES = 1024 * 1024, /* of one request: applying them blocks shard 0 */
    GROUP_CONFIG_MAX_VALUES = 100000,            /* in the cluster */
};

/* As topic_change, for a group of any type. The group need not exist. */
MUST_USE enum status group_change(struct command *command, struct view group,
                                  const struct config_wish *wishes, int32_t count, bool replaces,
                                  bool validate_only, struct refusal *refusal);

#endif
