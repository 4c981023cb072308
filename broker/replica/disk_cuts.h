/* The replicas' part in the limit of a disk (broker/retention/disk_limit.h): a survey of a
 * shard's logs, and the deletion of their oldest segments. All on the shard's thread. */
#ifndef OTTLA_BROKER_REPLICA_DISK_CUTS_H
#define OTTLA_BROKER_REPLICA_DISK_CUTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/uuid.h"

struct replicas;

enum disk_class {
    DISK_KEPT,   /* it counts, and loses nothing */
    DISK_TIERED, /* it may lose the local copies of uploaded segments */
    DISK_PLAIN,
};

struct disk_segment {
    uint64_t bytes;
    int64_t end_offset;
    int64_t newest_ms; /* the time of its newest record */
};

/* A log that is not empty. */
struct disk_log {
    struct uuid topic_id;
    uint64_t group_id;
    int32_t partition;
    int dir;
    enum disk_class class;
    bool must_wait;       /* it cannot be cut now, but no other may be cut in its place */
    uint64_t bytes;       /* without segments below its start, which are on their way out */
    size_t first_segment; /* in its survey: the oldest segments, as far as they may go */
    size_t segment_count;
    size_t cut; /* how many of those go */
};

struct disk_survey {
    struct buffer logs;     /* struct disk_log */
    struct buffer segments; /* struct disk_segment */
    bool is_complete;
};

/* Tells the shard's logs whether their directories have a limit, and adds their sizes to those of
 * the directories. Its cost does not depend on the number of logs. */
void disk_cuts_count(struct replicas *replicas);

/* Fills an empty survey in bounded steps. The survey must outlive the replicas. */
void disk_cuts_survey(struct replicas *replicas, struct disk_survey *survey);

/* Deletes the log's records below the offset, unless it may no longer lose them. Returns whether it
 * has. */
bool disk_cuts_apply(struct replicas *replicas, const struct disk_log *log, int64_t offset);

#endif
