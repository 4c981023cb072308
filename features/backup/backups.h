/* A node's control of the remote store, on shard 0. Every node checks the store. The active
 * controller also creates the cluster's folder, runs backups and restores, and removes the objects
 * of deleted topics and backups. On a node without a store, all of it does nothing. */
#ifndef OTTLA_FEATURES_BACKUP_BACKUPS_H
#define OTTLA_FEATURES_BACKUP_BACKUPS_H

#include "features/backup/catalog.h"
#include "broker/node.h"

/* After remote_node_open. */
void backups_open(struct broker *broker);

/* Starts what is due. */
void backups_tick(struct broker *broker, uint64_t now_ms);

/* Whether the node must not serve yet, because ottla.restore.url has yet to create the topics. If
 * so, broker->ready is called again later. */
bool backups_defer_ready(struct broker *broker);

/* After the shards' threads have ended, and after the shards are closed. */
void backups_stop(struct broker *broker);
void backups_free(struct broker *broker);

/* Whether this node is the active controller, with all committed metadata. */
bool backups_is_controller(const struct broker *broker);

/* On the active controller: queues a client's operation. Returns why not, or null. */
const char *backups_start(struct broker *broker,
                          const struct start_backup_operation_request *request);

/* On the active controller. The arena has no limit. */
void backups_describe(struct broker *broker,
                      const struct describe_backup_operations_request *request, struct arena *arena,
                      struct describe_backup_operations_response *response);

/* The cache for catalog_list, on a node with a store. From any thread. */
struct catalog_cache *backups_catalog(const struct broker *broker);

#endif
