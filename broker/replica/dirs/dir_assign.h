/* Assigns the replicas of a node to its data directories. A replica is opened only after the
 * directory table durably names its directory, so a later start knows what a missing one held. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_DIR_ASSIGN_H
#define OTTLA_BROKER_REPLICA_DIRS_DIR_ASSIGN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "broker/replica/admin.h"

struct image_changes;
struct partition_group;
struct replicas;
struct shard_dir;
struct topic_image;

/* The directory of a partition group. */
struct shard_dir *dir_assign_find(const struct replicas *replicas, uint64_t group);

/* Whether cordoned.log.dirs covers the directory. */
bool dir_assign_is_cordoned(const struct replicas *replicas, const struct shard_dir *dir);

/* Whether the directory takes new replicas: it is online, not cordoned and not full. */
bool dir_assign_accepts(const struct replicas *replicas, const struct shard_dir *dir);

/* The directory for a new replica: the one with the most free space for each partition group. It
 * is cordoned or full only if all are. */
struct shard_dir *dir_assign_choose(const struct replicas *replicas);

/* Whether this node opens a replica of the partition group: the metadata assigns it one, or the
 * node starts with one that is unassigned (reassignment/unassigned.h). */
bool dir_assign_has_replica(const struct replicas *replicas, const struct topic_image *topic,
                            const struct partition_group *place);

/* Assigns the shard's new replicas in these changes. False: the table must be saved before they are
 * opened. */
bool dir_assign_new(struct replicas *replicas, const struct image_changes *changes);

#endif
