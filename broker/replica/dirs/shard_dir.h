/* One shard's part of a data directory. Only the shard's thread uses it. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_SHARD_DIR_H
#define OTTLA_BROKER_REPLICA_DIRS_SHARD_DIR_H

#include "base/list.h"
#include "broker/data_dir.h"
#include "broker/replica/bypass/run_queue.h"
#include "broker/replica/caching/cache_queue.h"
#include "broker/replica/dirs/journal_watch.h"
#include "broker/replica/dirs/rounds.h"
#include "broker/replica/leadership/write_latency.h"
#include "broker/replica/memory/usage.h"

struct shard_dir {
    struct data_dir *data;
    struct journal *journal;   /* the directory's; null while it is not open */
    struct log_writer *writer; /* the directory's */
    struct log_shard *logs;    /* owned */
    struct run_queue runs;
    struct cache_queue cache;
    struct write_latency latency;
    struct list writes;  /* of this turn, not yet submitted to the journal */
    struct list dirty;   /* partition groups that need a checkpoint, oldest first */
    uint64_t written_ms; /* when a journal write of a replicated partition group last completed */
    uint64_t offline_ms; /* when the shard learned of its failure */
    bool is_detached;    /* an offline secondary directory: its replicas are placeholders */

    struct round_part round;
    struct list flushed;     /* checkpoints that wait for the job before theirs */
    unsigned recording_jobs; /* that write checkpoints */

    int64_t counted_bytes; /* its part of the directory's stored_bytes */
    struct journal_watch watch;
    uint64_t loss_check_ms; /* of lost_journal_tick; UINT64_MAX: its hold is released */

    struct memory_usage backlog; /* memory/backlog.h */
    int64_t excess_bytes;        /* of that: unwritten batches */
    struct list catch_ups;       /* struct group_backlog, of those in progress */
    struct memory_usage replay;  /* memory/replay_limit.h */
    int64_t covered_bytes;       /* of that: entries whose checkpoint is in flight */
};

#endif
