/* SeekGroup, which moves a consumer group that has members. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_FORCED_SEEK_H
#define OTTLA_CLIENT_ADMIN_STEERING_FORCED_SEEK_H

#include "client/admin/group_offsets.h"

/* Removes the members and commits the plan's offsets, in one step. It is repeated after a failover
 * of the coordinator. */
MUST_USE bool admin_force_reset(struct client *client, struct arena *arena, const char *group,
                                struct reset_plan plan);

#endif
