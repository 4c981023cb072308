/* Commits the group offsets that a restore has read from its backup. */
#ifndef OTTLA_CLIENT_ADMIN_BACKUPS_RESTORED_OFFSETS_H
#define OTTLA_CLIENT_ADMIN_BACKUPS_RESTORED_OFFSETS_H

#include "base/losses.h"
#include "client/admin/backups/backups.h"

/* For a restore that has ended with `wants_offsets`; a dry run only checks that the groups have no
 * members. Under the old name, a consumer group's members are removed instead. Adds each group to
 * `groups`, or to `losses`. False if the offsets are not available. */
MUST_USE bool admin_restore_offsets(struct client *client, struct arena *arena,
                                    const struct start_backup_operation_request *restore,
                                    struct strings *groups, struct losses *losses);

#endif
