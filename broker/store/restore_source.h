/* The topic config ottla.restore.source. While a topic has it, its leaders fill it from a backup,
 * and it serves no client. The active controller sets and removes it. */
#ifndef OTTLA_BROKER_STORE_RESTORE_SOURCE_H
#define OTTLA_BROKER_STORE_RESTORE_SOURCE_H

#include <inttypes.h>

#include "broker/metadata/topic_image.h"
#include "storage/remote/partition_manifest.h"

struct restore_source {
    bool is_cluster; /* from ottla.restore.url; else one topic from ottla.remote.url */
    int32_t epoch;   /* no leader epoch of the backup is higher */
    int32_t partition_count;
    int64_t size_bytes;
    struct backup_name backup; /* empty: only the uploads of a tiered topic */
    struct object_name folder; /* of the backup's topic */
    bool accepts_loss;
    bool to_last_upload;
    int32_t added_count; /* the last partitions, which are newer than the backup */
    int64_t adopted_ms;  /* of the cluster that wrote the folder */
};

/* The texts of the losses of a partition, after "TOPIC-PARTITION: ". */
#define LOST_OFFSETS "offsets %" PRId64 " to %" PRId64 " are missing"
#define LOST_PARTITION "all records of the backup are missing"
#define LOST_DELAYED "the delayed records are missing"
#define LOST_IN_GAP "the store has no copy of them"

/* The config's value. */
struct view restore_source_format(const struct restore_source *source, struct arena *arena);

/* False if the topic, which may be null, is not being restored. */
bool restore_source_of(const struct topic_image *topic, struct restore_source *source);

/* Reads a partition's manifest, which stays empty if the partition is newer than the backup. */
MUST_USE enum status restore_source_manifest(struct object_store *store,
                                             const struct restore_source *source, int32_t partition,
                                             struct partition_manifest *manifest,
                                             struct store_error *error);

/* The Raft term at which the topic's partition groups start. */
uint64_t restore_source_first_term(const struct topic_image *topic);

#endif
