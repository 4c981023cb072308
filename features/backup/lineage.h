/* A lineage is a cluster and those that were restored from it. It has a newest backup only while
 * each cluster has replaced the one before it. A drill, a staging copy or a rollback forks it. */
#ifndef OTTLA_FEATURES_BACKUP_LINEAGE_H
#define OTTLA_FEATURES_BACKUP_LINEAGE_H

#include "features/backup/catalog.h"

/* Whether the backups are of several lineages, or of a forked one. `self` is null, or stands for
 * the next backup of a running cluster. Blocks. */
MUST_USE enum status lineage_is_forked(struct object_store *store,
                                       const struct backup_summaries *backups,
                                       const struct backup_summary *self, bool *is_forked,
                                       struct store_error *error);

/* The id of a topic that is restored from this topic of this backup. It is `random`, but ends in a
 * checksum that proves its origin. */
struct uuid lineage_topic_id(struct uuid random, struct uuid source,
                             const struct backup_name *backup);

#endif
