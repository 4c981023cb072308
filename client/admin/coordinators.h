/* Whether a listing of groups or transactions is complete. Each broker lists only what it
 * coordinates, and none reports the partitions of the internal topic that have no leader. */
#ifndef OTTLA_CLIENT_ADMIN_COORDINATORS_H
#define OTTLA_CLIENT_ADMIN_COORDINATORS_H

#include "client/metadata.h"

/* Asks each of these brokers, and replaces the result of an earlier call. False after a failure. */
typedef bool admin_lister(void *context, struct node_infos brokers);

/* Runs the lister, and again while coordinators move. `is_complete`: every partition of the topic
 * had one of the brokers as its leader, before and after. A client that may not describe the topic
 * learns only whether a broker is fenced. */
MUST_USE bool admin_list_at_coordinators(struct client *client, struct arena *arena,
                                         const char *topic, admin_lister *list, void *context,
                                         bool *is_complete);

#endif
