/* Replication throttles for reassignments (KIP-73), which are broker and topic configuration. */
#ifndef OTTLA_CLIENT_ADMIN_THROTTLES_H
#define OTTLA_CLIENT_ADMIN_THROTTLES_H

#include "client/admin/replicas.h"

/* Limits replication to `bytes_per_second` for the moves, which are sorted: from each partition's
 * `replicas` other than `adding` to its `adding`. */
MUST_USE bool admin_throttle_moves(struct client *client, struct arena *arena,
                                   struct reassignments moves, int64_t bytes_per_second);

/* Limits moves between the log directories of the brokers. */
MUST_USE bool admin_throttle_log_dirs(struct client *client, struct arena *arena,
                                      struct ints brokers, int64_t bytes_per_second);

/* Removes the throttles of brokers, and of topics. */
MUST_USE bool admin_clear_broker_throttles(struct client *client, struct arena *arena,
                                           struct ints brokers);
MUST_USE bool admin_clear_topic_throttles(struct client *client, struct arena *arena,
                                          struct strings topics);

#endif
