/* To which cluster a node belongs that was not told: neither by cluster.id nor by a data directory
 * that it has from before.
 */
#ifndef OTTLA_SERVER_CLUSTER_ID_H
#define OTTLA_SERVER_CLUSTER_ID_H

#include "base/status.h"

struct broker;

/* Before the data directory at that path is opened: the cluster id that it must have, or gets. Null
 * or empty: the one that it has, or a new one. The only voter may make one up, and a broker that
 * does not vote takes that of the voters, who are asked until one answers. Several voters cannot
 * agree on one: STATUS_INVALID with a line in the log. STATUS_CLOSED: told to stop meanwhile. The
 * text lives as long as the broker. */
MUST_USE enum status cluster_id_find(struct broker *broker, const char *path, const char **id);

#endif
