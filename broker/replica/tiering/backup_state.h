/* The state of a partition group's backup, shared by group_backup.c and backup_copy.c. */
#ifndef OTTLA_BROKER_REPLICA_TIERING_BACKUP_STATE_H
#define OTTLA_BROKER_REPLICA_TIERING_BACKUP_STATE_H

#include "broker/replica/tiering/group_backup.h"
#include "broker/replica/tiering/segment_copy.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/remote/partition_manifest.h"

struct partition_cut {
    int64_t start_offsets[MANIFEST_LOGS];
    int64_t end_offsets[MANIFEST_LOGS];
    struct log_pin pin; /* a later record must not replace one below the cut */
};

struct group_backup {
    struct remote_leader *leader;
    struct list_link link; /* in the shard's, by lease; in none once it has ended */
    struct backup_name name;
    bool is_full; /* it uses no segment of an earlier backup */
    enum backup_phase phase;
    struct backup_progress progress;
    uint64_t lease_ms;
    uint64_t hold_ms;
    uint64_t prepared_index; /* no later entry raises the start of a delay log */
    struct partition_cut *cuts;
    int32_t cut_count;
    int32_t copied_count;

    /* The partition that is being copied. */
    bool is_busy;
    bool has_previous;
    int role;
    int64_t offset; /* the manifest covers the log up to here */
    struct partition_manifest previous;
    struct partition_manifest manifest;
    struct object_name folder;
    struct segment_copy copy;
    struct remote_job job;
    struct confirm confirm;
};

/* Releases one that has ended and has no task. */
void group_backup_free(struct group_backup *backup);

#endif
