/* A share group as a queue: the outcomes of its records. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_QUEUE_H
#define OTTLA_CLIENT_ADMIN_STEERING_QUEUE_H

#include "client/admin/any_group.h"
#include "client/util/json.h"

/* Adds "outcomes" to the description of a share group, with a row for each topic that has any.
 * If the group has a filter that the client may read, also "filter", "matched" and "filtered". */
void admin_add_outcomes(struct client *client, struct arena *arena,
                        const struct group_status *status, json_t *description);

#endif
