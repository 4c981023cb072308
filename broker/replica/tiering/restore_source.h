/* The topic config ottla.restore.source. While a topic has it, its leaders fill it from a backup,
 * and it serves no client. The active controller sets and removes it. */
#ifndef OTTLA_BROKER_REPLICA_TIERING_RESTORE_SOURCE_H
#define OTTLA_BROKER_REPLICA_TIERING_RESTORE_SOURCE_H

#include "broker/metadata/topic_image.h"
#include "storage/remote/layout.h"

struct restore_source {
    bool is_cluster; /* from ottla.restore.url; else one topic from ottla.remote.url */
    int32_t epoch;   /* no leader epoch of the backup is higher */
    int32_t partition_count;
    int64_t size_bytes;
    struct backup_name backup;
    struct object_name folder; /* of the backup's topic */
};

/* The config's value. */
struct view restore_source_format(const struct restore_source *source, struct arena *arena);

/* False if the topic, which may be null, is not being restored. */
bool restore_source_of(const struct topic_image *topic, struct restore_source *source);

/* The Raft term at which the topic's partition groups start. */
uint64_t restore_source_first_term(const struct topic_image *topic);

#endif
