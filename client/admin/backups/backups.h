/* Ottla's backups. A failure is the client's. */
#ifndef OTTLA_CLIENT_ADMIN_BACKUPS_BACKUPS_H
#define OTTLA_CLIENT_ADMIN_BACKUPS_BACKUPS_H

#include "client/client.h"
#include "client/util/json.h"
#include "messages/backups.h"

/* The backups; with a topic, those that have it; with a backup, the names of its topics. */
MUST_USE bool admin_list_backups(struct client *client, struct arena *arena,
                                 struct list_backups_request request,
                                 struct list_backups_response *response);

/* Queues an operation, and sets the request's id. Null texts stand for empty ones. */
MUST_USE bool admin_start_backup_operation(struct client *client, struct arena *arena,
                                           struct start_backup_operation_request *request);

/* The queued and recent operations, and the running restores. */
MUST_USE bool admin_backup_status(struct client *client, struct arena *arena,
                                  struct describe_backup_operations_response *response);

/* A backup, for `ottla backup` and the HTTP API. */
json_t *backup_json(const struct list_backups_response_backup *backup);

/* Their status. */
json_t *backup_operations_json(const struct describe_backup_operations_response *response);

#endif
