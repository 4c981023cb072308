/* A leader's work on the store for one partition group: uploads, sweeps, backups and restores.
 *
 * It runs one task at a time, each for about one object, so a sweep never meets an upload of its
 * own epoch. The partition groups of a shard take turns. Sweeps have threads of their own, and
 * a leader starts a step of one only when it has nothing to upload. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_REMOTE_LEADER_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_REMOTE_LEADER_H

#include "broker/replica/jobs/jobs.h"
#include "broker/replica/read/chunk_cache.h"
#include "broker/store/remote_node.h"

struct remote_shard {
    struct shard *shard;
    struct chunk_cache cache;
    struct list ready;    /* leaders that may have a task */
    struct list backoff;  /* leaders whose task has failed */
    struct list sweepers; /* leaders that wait for a sweep thread */
    struct list backups;  /* struct group_backup */
    struct shard_task task;
    int running; /* tasks other than sweeps */
    int sweeping;
    uint64_t scan_ms;
    uint64_t retry_ms;
    struct store_error error; /* of the last task that failed */
    uint64_t error_ms;
};

struct remote_leader {
    struct remote_shard *remote;
    struct group *group; /* null once the leadership has ended */
    struct list_link link;
    bool is_busy;
    bool is_sweeping;     /* that is its task */
    bool awaits_sweep;    /* it is among the sweepers */
    bool has_failed;      /* its last task has */
    unsigned turn;        /* among the kinds of task */
    int32_t next_upload;  /* index of a partition */
    int32_t next_sweep;   /* likewise */
    bool is_sweep_paused; /* after a failure, until the next scan */
    int32_t unswept;      /* partitions that the periodic sweep has yet to visit */
    uint64_t sweep_ms;
    struct sweep_task *sweep; /* begun and not complete, or null */
    struct group_backup *backup;
    struct backup_name *manifests; /* the last that it has written, for each partition */
    int32_t manifest_count;
    struct group_restore *restore;
};

/* Whether a running task may still use the partition group. */
bool remote_leader_is_active(const struct remote_leader *leader);

/* Ends the running task; it may free the leader. `error` may be null. */
void remote_leader_done(struct remote_leader *leader, enum status status,
                        const struct store_error *error);

/* Whether the node has a store and remote.log.storage.system.enable. */
bool remote_tiers_are_enabled(const struct broker *broker);

/* The tasks. Each returns false if it has nothing to do, and else ends in remote_leader_done. */
bool tier_upload_start(struct remote_leader *leader);
bool tier_sweep_start(struct remote_leader *leader);
bool group_backup_start(struct remote_leader *leader);
bool group_restore_start(struct remote_leader *leader);

/* Drops the leader's unfinished sweep, if any. No step of it may be running. */
void tier_sweep_end(struct remote_leader *leader);

#endif
