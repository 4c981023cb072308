/* A backup's metadata: from the image, and back into metadata records. Pure. Brokers, replica
 * assignments, per-broker configs and mirrors belong to a deployment, and are left out. */
#ifndef OTTLA_FEATURES_BACKUP_METADATA_COPY_H
#define OTTLA_FEATURES_BACKUP_METADATA_COPY_H

#include "broker/controller/command.h"
#include "broker/store/restore_source.h"
#include "messages/backups.h"

/* All but the topics and the epoch. The arena has no limit. */
struct backup_metadata metadata_copy_cluster(const struct image *image, struct arena *arena);

/* It borrows from the topic's image. */
struct backup_metadata_topic metadata_copy_topic(const struct topic_image *topic,
                                                 int64_t size_bytes, struct arena *arena);

/* Adds the records of all but the topics. False if the metadata is invalid. */
bool metadata_restore_cluster(struct command *command, const struct backup_metadata *metadata,
                              const char *cluster_id);

/* Adds the records of a topic with this name that its leaders fill from `source`. Its replication
 * factor and min.insync.replicas are at most the number of brokers. Returns why not, or the null
 * view. */
struct view metadata_restore_topic(struct command *command,
                                   const struct backup_metadata_topic *topic, struct view name,
                                   const struct restore_source *source);

/* `base` with the backup's cluster-wide configs. Release it with config_free. */
struct config *metadata_restored_config(const struct backup_metadata *metadata,
                                        const struct config *base, struct arena *arena);

#endif
