/* The owner of a partition's directory. A path does not prove it: a topic's name can be reused, and
 * a file system may take two names for the same. So whoever takes, removes, renames or replaces the
 * directory at a topic's path asks here first. All functions block.
 *
 * The topic id in partition.metadata decides, or without one the exact spelling in the parent's
 * listing. The id is synced only with the log, so a power failure can leave segments without
 * one, and the topic may be replaced while the node is away. An opening replica therefore takes
 * such segments only if its checkpoint lists the partition, or its journal refers to a placed
 * batch in it. Otherwise it removes the directory if the journal or the leader has all of its
 * own records, and else moves it to diverged/. */
#ifndef OTTLA_STORAGE_DIRS_PARTITION_DIR_H
#define OTTLA_STORAGE_DIRS_PARTITION_DIR_H

#include <stdbool.h>

#include "base/status.h"
#include "base/uuid.h"

enum partition_dir_owner { PARTITION_DIR_ABSENT, PARTITION_DIR_OWN, PARTITION_DIR_FOREIGN };

/* Whose directory this topic finds at `path`. The id in its partition.metadata decides. Without a
 * readable one, it is the topic's own if it has exactly that name. */
MUST_USE enum status partition_dir_owner(const char *path, struct uuid topic_id,
                                         enum partition_dir_owner *owner);

/* Whether the parent directory lists the last part of `path` in exactly this spelling. */
MUST_USE enum status partition_dir_has_exact_name(const char *path, bool *has_name);

/* Creates the directory unless it exists, and writes its partition.metadata. */
MUST_USE enum status partition_dir_create(const char *path, struct uuid topic_id, bool is_durable);

#endif
