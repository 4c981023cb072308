/* The inside of struct log_shard (storage/log_writer.h), for the partition logs' own files: open
 * file cache, dirty logs, memory budget. Used on the shard's thread only, but for `finished`. */
#ifndef OTTLA_STORAGE_LOG_SHARD_H
#define OTTLA_STORAGE_LOG_SHARD_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "io/file.h"
#include "storage/log_prefetch.h"
#include "storage/log_writer.h"
#include "storage/producer_state.h"
#include "storage/space/log_space.h"

struct log_shard {
    struct log_writer *writer;
    struct writer_lane *lane;  /* null until the first job */
    struct log_shard_settings settings;
    pthread_mutex_t lock;      /* guards `finished` */
    struct list finished;
    size_t job_count;          /* submitted and not done, without delayed ones */
    struct list collected;     /* of those, not with the lane yet */
    bool collects;
    size_t unsaved_min_jobs;   /* storage/flush/unsaved.h */
    struct list open_handles;  /* least recently used first */
    size_t open_count;
    struct list dirty;         /* log_content.dirty, longest waiting first */
    struct list gathering;     /* likewise: logs without readers that wait for longer */
    struct list tails;         /* log_content.tail_use, longest silent first */
    struct list paused_cleanings; /* see cleaner_state_resume */
    struct list dropping;      /* log_content.dropping */
    size_t renames;            /* jobs that rename a removed segment */
    size_t placed_bytes;       /* of all places */
    size_t tail_bytes;
    size_t unwritten_bytes;    /* of those, not in files yet */
    int64_t now_ms;            /* of the last tick or append */
    struct log_shard_stats stats;
    struct write_load {          /* storage/page_reuse.h */
        int64_t since_ms;
        uint64_t written_bytes; /* of the stats, at that time */
        bool is_high;
    } load;
    struct log_space space;
    struct producer_pool producers;
    struct log_prefetch *prefetch; /* of the non-blocking read in progress; null: reads block */
};

/* A file of a log that may be open; embedded where the path is known. Zeroed to begin with. */
struct log_handle {
    struct list_link use;
    struct file *file;
};

/* The open file of a handle, opening it when needed; borrowed until the next call. */
MUST_USE enum status log_handle_open(struct log_shard *shard, struct log_handle *handle,
    const char *path, unsigned flags, struct file **file);

/* Gives the handle a file that was opened elsewhere (takes the reference), unless it has one. */
void log_handle_put(struct log_shard *shard, struct log_handle *handle, struct file *file);

/* Gives an empty handle a file (takes the reference) that stays open until log_handle_close,
 * because it cannot be opened again by its path. */
void log_handle_pin(struct log_handle *handle, struct file *file);

/* Lets go of the file. */
void log_handle_close(struct log_shard *shard, struct log_handle *handle);

/* Implemented by the partition log: hands out what a dirty log has, or drops memory of one. */
void partition_log_write_due(struct log_shard *shard);
void partition_log_trim(struct log_shard *shard);

#endif
