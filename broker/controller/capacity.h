/* The limits on the partitions of a cluster and of a broker. They stop only new partitions, so a
 * cluster that is beyond one goes on. */
#ifndef OTTLA_BROKER_CONTROLLER_CAPACITY_H
#define OTTLA_BROKER_CONTROLLER_CAPACITY_H

#include "broker/controller/command.h"
#include "messages/ottla_records.h"

/* The partitions that a command would add to a topic. */
struct growth {
    const struct topic_image *topic; /* null for a new one */
    const struct partition_groups_record *record;
};

/* Checks the limits, with what the command has taken before. Counts the growth if it fits. */
MUST_USE enum status capacity_take(struct command *command, struct growth growth,
                                   struct refusal *refusal);

#endif
