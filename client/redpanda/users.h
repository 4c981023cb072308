/* The guard on the user of the nodes, for Redpanda's admin API and rpk. */
#ifndef OTTLA_CLIENT_REDPANDA_USERS_H
#define OTTLA_CLIENT_REDPANDA_USERS_H

#include "client/admin/users.h"

/* Fails if the nodes could no longer log in to each other with this credential, whose missing
 * password deletes the user. */
MUST_USE bool redpanda_check_user(struct client *client, struct arena *arena, const char *name,
                                  struct scram_credential credential);

#endif
