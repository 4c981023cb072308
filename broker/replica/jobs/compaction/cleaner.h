/* Schedules log compaction for a shard's partitions, leaders and followers alike.
 *
 * A scan queues the logs that are due, the most urgent first. The next scan adds to the queue only
 * when it is empty, so no log is cleaned twice while another waits. The shards share
 * log.cleaner.threads slots. Internal topics have a queue of their own, and do not wait for a slot
 * or for log.cleaner.backoff.ms: each shard cleans one of them at a time, as soon as a segment is
 * finished. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_COMPACTION_CLEANER_H
#define OTTLA_BROKER_REPLICA_JOBS_COMPACTION_CLEANER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/list.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/status.h"

struct replicas;
struct shard_dir;

struct cleaning_queue {
    struct buffer due;   /* struct candidate, the most urgent last */
    struct buffer found; /* likewise, by the running scan, in no order */
    bool has_cleaned;    /* since its last scan, which may have left more to do */
};

struct cleaner {
    struct cleaning_queue queues[2]; /* by whether the topics are internal */
    unsigned scope;                  /* of the running scan */
    struct cleaner_stats scanned;    /* likewise */
    struct list polls;               /* see purge_poll.h */
    struct list runs;                /* the cleanings that have a slot */
    uint64_t next_scan_ms;           /* monotonic */
    uint64_t turn_end_ms; /* when the shard lets other shards have its slot; 0: not begun */
    uint64_t resume_ms;   /* it takes no slot before */
    uint64_t seen_rolls;
    bool is_cleaning_internal;
    struct cleaner_stats stats;
};

/* A cleaner with nothing scheduled, and its release. */
struct cleaner *cleaner_new(void);
void cleaner_free(struct cleaner *cleaner);

/* A secondary directory has failed: its cleanings give up their slots. */
void cleaner_dir_failed(struct replicas *replicas, const struct shard_dir *dir);

/* The shard's counters and gauges. */
struct cleaner_stats cleaner_read_stats(const struct replicas *replicas);

/* Scans the partitions if it is time to. */
void cleaner_tick(struct replicas *replicas, uint64_t now_ms);

#endif
