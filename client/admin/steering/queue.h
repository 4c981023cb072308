/* A share group as a queue: the outcomes of its records, and skipping one. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_QUEUE_H
#define OTTLA_CLIENT_ADMIN_STEERING_QUEUE_H

#include "client/admin/any_group.h"
#include "client/util/json.h"

/* Adds "outcomes" to the description of a share group, with a row for each topic that has any.
 * If the group has a filter that the client may read, also "filter", "matched" and "filtered". */
void admin_add_outcomes(struct client *client, struct arena *arena,
                        const struct group_status *status, json_t *description);

/* Completes one open record without a delivery, also while the group has members. */
MUST_USE bool admin_skip_job(struct client *client, struct arena *arena,
                             const struct group_status *status, struct topic_partition key,
                             int64_t offset);

/* Sets `reopened` in each step. Without the partition's leader it is an upper bound. */
MUST_USE bool admin_count_reopened(struct client *client, struct arena *arena, const char *group,
                                   struct reset_plan plan);

#endif
