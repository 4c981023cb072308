/* The handlers of the APIs of backups. */
#ifndef OTTLA_FEATURES_BACKUP_API_HANDLERS_H
#define OTTLA_FEATURES_BACKUP_API_HANDLERS_H

#include <stdbool.h>

struct request;

/* Each takes over a request of its API. */
void backup_operations_handle(struct request *request);
void backup_step_handle(struct request *request);
void list_backups_handle(struct request *request);

/* The check before a request is forwarded to the active controller. False: it has ended. */
bool backup_operations_check(struct request *request);

#endif
