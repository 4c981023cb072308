/* The groups of a connection's user. Requests share them, and ACL caches know them by their id. */
#include "broker/net/connection.h"

void connection_set_groups(struct connection *connection, struct view groups)
{
    static _Atomic uint64_t last_id;
    block_unref(connection->groups);
    connection->groups = groups.length > 0 ? block_copy(groups) : NULL;
    connection->groups_id = groups.length > 0 ? ++last_id : 0;
}
