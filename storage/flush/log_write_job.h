/* One write of a partition log: log_write.c makes it, and log_write_job.c runs it. */
#ifndef OTTLA_STORAGE_FLUSH_LOG_WRITE_JOB_H
#define OTTLA_STORAGE_FLUSH_LOG_WRITE_JOB_H

#include <stdatomic.h>

#include "storage/log_content.h"

struct log_write {
    struct log_job job;
    struct partition_log *log; /* null: it was closed meanwhile; the shard's side only */
    char *directory;
    char *data_path;
    struct uuid topic_id;
    int64_t base_offset;
    atomic_bool is_cancelled; /* the partition is being deleted */
    bool make_directory;      /* and write partition.metadata */
    bool is_nested;           /* `directory` is a subdirectory of the partition's */
    bool sync;
    bool sync_names;
    bool is_new;           /* the segment has no files yet */
    bool keeps_snapshot;   /* in memory, for the checkpoint */
    bool sync_aborted;     /* the aborted-transaction index, before the snapshot is written */
    bool finishes;         /* the segment takes no more */
    bool note_gaps;        /* make LOG_GAPS_NAME */
    bool note_placed;      /* make LOG_PLACED_NAME */
    struct file *log_file; /* null: to be opened; results stay here */
    struct resync resync;  /* done before anything else is written */
    uint64_t position;
    uint64_t bytes;
    uint64_t dirty_bytes; /* before `position`, whose writeback has not been started */
    struct iovec *parts;
    int part_count;
    uint32_t *skips; /* for each part, the placed bytes after it; null: there are none */
    bool trims;      /* first removes what follows both `position` and `placed_end` */
    uint64_t placed_end;
    struct block **blocks; /* references, one for each batch */
    size_t batch_count;
    int64_t end_offset;           /* batches below are written when this is done */
    struct last_batch last_batch; /* of the log, when the job was made */
    uint64_t offsets_position;
    uint64_t times_position;
    struct buffer offsets;
    struct buffer times;
    uint64_t aborted_position;
    struct buffer aborted;
    struct buffer epochs; /* empty: nothing to replace */
    struct buffer snapshot;
    int64_t snapshot_offset;
    int64_t old_snapshot; /* to be removed; -1 for none */
};

/* Of the segment's bytes up to the end of the job, those whose writeback it leaves for later. */
uint64_t log_write_job_dirty_bytes(const struct log_write *write);

/* The job's `run`: writes the files. */
MUST_USE enum status log_write_job_run(struct log_job *job);

/* The job's `sync`. */
MUST_USE enum status log_write_job_sync(struct log_job *job);

#endif
