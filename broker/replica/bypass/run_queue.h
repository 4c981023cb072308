/* The run queue of a shard in a data directory decides when appended batches go to the disk.
 *
 * Under load, batches would wait in the journal's queue. They wait here instead, with their
 * partition group, so that each partition's batches can be written as one run. A bounded amount of
 * work is in flight; the slower the disk, the longer the runs. Without load only large batches pass
 * through, at the end of their turn. */
#ifndef OTTLA_BROKER_REPLICA_BYPASS_RUN_QUEUE_H
#define OTTLA_BROKER_REPLICA_BYPASS_RUN_QUEUE_H

#include "base/list.h"
#include "broker/net/shard.h"

struct group;
struct shard_dir;

struct run_queue {
    struct shard *shard;
    struct list waiting;      /* partition groups with queued entries, oldest first */
    struct list unsealed;     /* those whose latest runs are durable and have no seal */
    struct list holders;      /* those that have places */
    unsigned checkpoints;     /* in flight to release places */
    struct shard_timer timer; /* set while a run lingers */

    size_t large_bytes;     /* worth a sync of their own; SIZE_MAX: nothing is placed */
    size_t min_batch_bytes; /* a smaller batch starts no queue and is no load */
    uint64_t loaded_bytes;  /* the directory's mean backlog from which it is under load */
    uint64_t cost;          /* in flight: journal bytes, and `large_bytes` for each run */

    uint64_t backlog_bytes; /* appended and not durable */
    uint64_t backlog_byte_us;
    uint64_t backlog_us; /* the time up to which `backlog_byte_us` counts */
    uint64_t window_us;  /* and from which */
    uint64_t mean_backlog_bytes;
    bool is_loaded; /* and not paused */

    uint64_t samples; /* of the lengths that runs had or would have had */
    uint64_t sampled_bytes;
    uint64_t long_run_bytes;
    uint64_t paused_until_us; /* because the runs were too short */
};

/* For a shard's part of a directory. */
void run_queue_init(struct run_queue *queue, struct shard *shard, bool has_journal_device);

/* Counts batches of at least `min_batch_bytes` that were appended (+) or are durable (-). */
void run_queue_count(struct run_queue *queue, int64_t bytes);

/* A partition had so many bytes queued when its group was dispatched. */
void run_queue_sample(struct run_queue *queue, size_t bytes);

/* Updates the directory's load; call it with each tick. */
void run_queue_tick(struct shard_dir *dir);

/* Whether new entries of the group are queued, if the largest has this size. */
bool run_queue_takes(const struct group *group, size_t max_entry_bytes);

/* The group has queued more entries. */
void run_queue_add(struct group *group);

/* The group's queued entries go to the disk. Returns their cost. */
uint64_t run_queue_remove(struct group *group, unsigned runs, size_t journal_bytes);

/* That work has ended. */
void run_queue_complete(struct group *group, uint64_t cost);

/* All runs of the group are durable: a seal is to follow. */
void run_queue_seal(struct group *group);

/* Whether new places should wait until checkpoints have released older ones. */
bool run_queue_awaits_checkpoints(const struct shard_dir *dir);

/* At the end of a turn: dispatches the partition groups that are due, and the seals. */
void run_queue_dispatch(struct shard_dir *dir);

#endif
