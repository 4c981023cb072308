/* All client quotas of a cluster, for `ottla quota` and the HTTP API. */
#ifndef OTTLA_CLIENT_ADMIN_QUOTA_LIST_H
#define OTTLA_CLIENT_ADMIN_QUOTA_LIST_H

#include "client/admin/users.h"
#include "client/util/json.h"

enum { QUOTA_ENTITY_TYPES = 3 };

/* The name of each entity type in JSON, and in the protocol. */
extern const char *const quota_entity_types[QUOTA_ENTITY_TYPES][2];

/* Those of users, client ids, addresses, and users with a client id. */
MUST_USE bool admin_list_quotas(struct client *client, struct arena *arena, struct quotas *all);

/* Orders quotas by their kind of entity, and then by its names. */
const char *quota_sort_key(struct arena *arena, const struct quota *quota);

/* The names of the entity, and "values". */
json_t *quota_json(const struct quota *quota);

#endif
