/* Copies batches of a local log into one new remote segment. It ends at the next local segment or
 * leader epoch, or at ottla.remote.object.bytes. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_SEGMENT_COPY_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_SEGMENT_COPY_H

#include "broker/replica/jobs/tiering/remote_leader.h"
#include "storage/log_prefetch.h"

struct segment_copy {
    struct remote_leader *leader;
    struct partition *log;
    int64_t from;
    int64_t below;
    bool indexes_aborts; /* `below` is at most the last stable offset */
    /* Runs once, perhaps at once. With STATUS_OK the leader is active, and the segment has size 0
     * if the range has no batch. */
    void (*done)(struct segment_copy *copy, enum status status);
    /* At most one of these, which starts at `from`. If the log has other bytes, nothing is stored
     * and `differs` is set. */
    const struct remote_segment *replaces; /* a lost one, to upload again under its name */
    const struct remote_segment *resumes;  /* a stray, to take without an upload */

    bool differs;
    bool is_unreadable; /* the failure is the local log's */
    struct remote_segment segment;
    struct remote_job job;
    struct log_prefetch prefetch;
    struct log_read read;
    struct buffer aborted;
    struct object_name folder;
};

/* The lower part must be zeroed. */
void segment_copy_start(struct segment_copy *copy);

#endif
