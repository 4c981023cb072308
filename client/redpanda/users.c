/* In a cluster that release 0.6.0 or an older one has created, nodes use RP_BOOTSTRAP_USER. */
#include "client/redpanda/users.h"

#include <stdlib.h>
#include <string.h>

#include "client/admin/cluster.h"
#include "client/admin/extensions.h"

/* Init containers create that user again, with the password that it has. */
static bool is_bootstrap_user(struct arena *arena, const char *name,
                              struct scram_credential credential)
{
    struct strings parts =
        text_split(arena, text_of(arena, view_text(getenv("RP_BOOTSTRAP_USER"))), ':');
    return parts.count >= 2 && credential.password != NULL && strcmp(parts.items[0], name) == 0 &&
           strcmp(parts.items[1], credential.password) == 0 &&
           credential.mechanism ==
               (parts.count > 2 ? admin_scram_mechanism(parts.items[2]) : SCRAM_SHA_256);
}

bool redpanda_check_user(struct client *client, struct arena *arena, const char *name,
                         struct scram_credential credential)
{
    struct cluster_info cluster;
    if (!strings_contain(admin_node_users(client, arena), name) ||
        is_bootstrap_user(arena, name, credential)) {
        return true;
    }
    if (!admin_describe_cluster(client, arena, true, &cluster)) {
        return false;
    }
    /* A person's account is free to change while no other node uses it. */
    return (cluster.nodes.count == 1 && !text_starts_with(name, "__")) ||
           failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                       "The nodes log in to each other as %s, so this would stop replication. See "
                       "docs/reference/image.md#redpandas-image.",
                       name);
}
