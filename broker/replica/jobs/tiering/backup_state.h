/* The state of a partition group's backup, shared by group_backup.c and backup_*.c. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_BACKUP_STATE_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_BACKUP_STATE_H

#include "broker/replica/jobs/tiering/group_backup.h"
#include "broker/replica/jobs/tiering/segment_copy.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/remote/inventory.h"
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
    struct inventory inventory;
    int64_t listed_end;           /* later segments of the tiers are newer than the inventory */
    int64_t previous_end;         /* strays from here on may be those of an unfinished backup */
    struct remote_segment stored; /* that the copy replaces or resumes */
    bool must_upload;             /* the log differs from it */
    uint64_t unreadable_ms;       /* since when the log fails at `offset`; 0: it does not */
    struct object_name folder;
    struct segment_copy copy;
    struct remote_job job;
    struct confirm confirm;
};

/* The log of the partition that is being copied; null for a delay log that does not exist. */
struct partition *backup_cover_log(const struct group_backup *backup, int role);

/* Starts the partition's manifest, once the previous one and the inventory are read. */
void backup_cover_begin(struct group_backup *backup);

/* Extends the manifest as far as it can without a copy. False if it is complete; else `copy` is
 * set up, except for its callback. */
bool backup_cover_next(struct group_backup *backup);

/* Takes the result of that copy. */
void backup_cover_copied(struct group_backup *backup, enum status status);

/* Releases the state of the partition. */
void backup_cover_clear(struct group_backup *backup);

/* Releases one that has ended and has no task. */
void group_backup_free(struct group_backup *backup);

#endif
