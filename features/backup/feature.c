/* Backups to the remote store: their APIs and their life cycle. */
#include "broker/api/columns.h"
#include "features/backup/api/handlers.h"
#include "features/backup/backups.h"
#include "features/all.h"

static const struct service services[] = {
    {API_START_BACKUP_OPERATION, ON_BROKER | INSIDE, CLUSTER(ALTER), backup_operations_handle,
     access_respond_with_error, backup_operations_check, .changes = true},
    {API_DESCRIBE_BACKUP_OPERATIONS, ON_BROKER | INSIDE, CLUSTER(DESCRIBE),
     backup_operations_handle, access_respond_with_error, backup_operations_check},
    {API_LIST_BACKUPS, ON_BROKER, CLUSTER(DESCRIBE), list_backups_handle},
    {API_BACKUP_STEP, INSIDE, CLUSTER(CLUSTER_ACTION), backup_step_handle},
    {0},
};

static enum status configure(struct broker *broker, struct service_memory *memory)
{
    (void)memory;
    backups_open(broker);
    return STATUS_OK;
}

const struct node_feature backup_feature = {
    .services = services,
    .configure = configure,
    .defers_ready = backups_defer_ready,
    .tick = backups_tick,
    .after_stop = backups_stop,
    .free = backups_free,
};
