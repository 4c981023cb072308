/* Schedules log compaction for a shard's partitions, leaders and followers alike.
 *
 * Every log.cleaner.backoff.ms, and after each cleaning, the shard starts the most urgent cleaning
 * that is due. The shards share log.cleaner.threads slots. Internal topics do not wait for a slot
 * or for the backoff: each shard cleans one of them at a time, as soon as a segment is finished. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_COMPACTION_CLEANER_H
#define OTTLA_BROKER_REPLICA_JOBS_COMPACTION_CLEANER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/status.h"

struct replicas;
struct shard_dir;

struct cleaner {
    struct list polls;     /* see purge_poll.h */
    struct list runs;      /* the cleanings that have a slot */
    uint64_t next_scan_ms; /* monotonic */
    uint64_t turn_end_ms;  /* when the shard lets other shards have its slot; 0: not begun */
    uint64_t seen_rolls;
    bool is_cleaning_internal;
    struct cleaner_stats stats;
};

/* A cleaner with nothing scheduled. The caller frees it. */
struct cleaner *cleaner_new(void);

/* A secondary directory has failed: its cleanings give up their slots. */
void cleaner_dir_failed(struct replicas *replicas, const struct shard_dir *dir);

/* The shard's counters and gauges. */
struct cleaner_stats cleaner_read_stats(const struct replicas *replicas);

/* Scans the partitions if it is time to. */
void cleaner_tick(struct replicas *replicas, uint64_t now_ms);

#endif
