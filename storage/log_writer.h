/* The log writer of a data directory does everything slow to files of partition logs: writing
 * gathered batches, syncing, rolling, deleting, replacing small files.
 *
 * It has one thread for each shard (storage/flush/writer_lane.h). The jobs of a shard run in the
 * order they were submitted; those of different shards have no order. A job is made by a shard (an
 * event loop thread); when it has run, it goes to that shard's list of finished jobs, and the shard
 * is woken when the list was empty; `done` then runs on the shard, inside log_shard_drain. So a
 * shard never waits for the disk, and a job's memory needs no lock: it belongs to the shard, then
 * to the writer, then to the shard again.
 *
 * Jobs that end with a sync are grouped when many wait (a checkpoint of thousands of logs): all of
 * them write, then one sync of the file system serves them all, where that is reliable (io/file.h).
 *
 * A failed write or sync in a job of a partition log takes the whole writer offline: that job and
 * all later ones end with the status, nothing more touches the disk. Running out of file
 * descriptors is not such a failure: the writer waits until it gets one. Neither is a full disk
 * (storage/space/log_space.h).
 */
#ifndef OTTLA_STORAGE_LOG_WRITER_H
#define OTTLA_STORAGE_LOG_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"

struct disk_space;
struct file;
struct log_writer;
struct log_shard;
struct pending_deletions;
struct write_pacer;

/* Something slow to do. Memory is the submitter's, untouched from submit to done. */
struct log_job {
    struct list_link link; /* the writer's; start it zeroed */
    struct log_shard *shard; /* the writer's */
    enum status status;      /* the writer's: on its way to done */
    /* Runs on the writer thread; must not touch what the shard owns. */
    enum status (*run)(struct log_job *job);
    /* Makes durable what run wrote; on the writer thread, after run. Null when nothing is to be. */
    enum status (*sync)(struct log_job *job);
    const char *sync_path; /* the data directory, if the job writes a log; valid until done */
    bool grouped;          /* the writer's, during run: one sync of the file system follows, so
                              run need not sync. If that is late, sync covers all that run wrote. */
    /* Runs on the shard. STATUS_CLOSED or the writer's failure when run was skipped. May free the
     * job. */
    void (*done)(struct log_job *job, enum status status);
    /* If set, `run` may be repeated, and STATUS_NO_SPACE is no failure. On the shard: whether the
     * job is still needed; if not, it ends with STATUS_CLOSED. */
    bool (*waits_for_space)(struct log_job *job);
    bool fatal;      /* a failure of run takes the writer offline */
    bool is_replayable; /* the journal has its data, so a slow stop may skip it */
    bool wants_pages; /* for direct writes */
    uint8_t *pages;   /* then during run: LOG_DIRECT_BYTES, aligned */
    bool even_offline; /* run also when the writer is offline (probing, cleaning up) */
    bool is_background; /* it runs on a thread that no write waits for, in order with its like */
    bool has_more;     /* set by the run of a delayed job: it runs again, unless the writer stops */
    int64_t not_before_ms; /* waits in the writer until then; 0 means now (delayed deletion) */
};

/* The `run` of a thread pool (io/threads.h) whose jobs are log jobs. */
enum status log_job_run(struct list_link *link, uint8_t **pages);

struct log_writer_settings {
    bool threaded; /* false: the owner calls log_writer_run_once (simulation) */
    int group_min; /* so many waiting jobs that sync share one sync; 0 means 8 */
    int group_max; /* at most so many; 0 means 256 */
    size_t max_open_files; /* see log_writer_is_short_of_files; 0 means no limit */
    struct write_pacer *pacer; /* not owned; may be null */
    struct disk_space *space;  /* likewise */
    /* Called once, on the writer thread, when a fatal job failed. May be null. */
    void (*failed)(void *context, enum status status);
    void *context;
};

/* Starts the writer. */
struct log_writer *log_writer_new(const struct log_writer_settings *settings);

/* Runs what is queued (delayed jobs are dropped: a restart finds the files again), then ends the
 * thread. Replayable jobs that have not started after five seconds end with STATUS_CLOSED. All
 * shards must drain afterwards and before they are freed. */
void log_writer_stop(struct log_writer *writer);

/* Releases a stopped writer. */
void log_writer_free(struct log_writer *writer);

/* Adds a job. From the thread of `shard`. */
void log_writer_submit(struct log_writer *writer, struct log_shard *shard, struct log_job *job);

/* Between these calls the shard collects its jobs. The writer gets them at once, and so sees how
 * many sync. */
void log_shard_collect_jobs(struct log_shard *shard);
void log_shard_submit_jobs(struct log_shard *shard);

/* Adds a job that only reads. It runs on a reader thread, in no order with other jobs; with
 * threaded = false, as any other job. From the thread of `shard`. */
void log_writer_submit_read(struct log_writer *writer, struct log_shard *shard,
    struct log_job *job);

/* Adds a job that writes placed batches. It runs in a pool of its own, so that it waits neither for
 * other writes nor for reads; with threaded = false, as any other job. From the thread of `shard`.
 */
void log_writer_submit_placed(struct log_writer *writer, struct log_shard *shard,
    struct log_job *job);

/* How many jobs each of those pools should run at once; it grows with the shards. */
size_t log_writer_pool_threads(struct log_writer *writer);

/* Counts a segment or index file, just opened, towards max_open_files until it is closed, which
 * must be before log_writer_free. From any thread. */
void log_writer_count_file(struct log_writer *writer, struct file *file);

/* Whether more than max_open_files are counted, or the process has run out of file descriptors.
 * Then no file is kept open for later: not by jobs, read results or the shards' caches. From any
 * thread. */
bool log_writer_is_short_of_files(struct log_writer *writer);

/* Takes one of `max` slots for a cleaning; false if all are taken. The shards of a data directory
 * share the slots. From any thread. */
bool log_writer_claim_cleaning(struct log_writer *writer, int max);

/* Returns the slot. */
void log_writer_release_cleaning(struct log_writer *writer);

/* The pacer of the settings, for everything that appends to segments in the background. */
struct write_pacer *log_writer_pacer(const struct log_writer *writer);

/* The disk_space of the settings. */
struct disk_space *log_writer_disk_space(const struct log_writer *writer);

/* The deleted topics whose directories this writer has yet to rename; owned by the writer. */
struct pending_deletions *log_writer_deletions(struct log_writer *writer);

/* Runs one job that is due; returns whether there was one. For threaded = false only. */
bool log_writer_run_once(struct log_writer *writer, int64_t now_ms);

/* STATUS_OK, or the failure that took the writer offline. From any thread. */
enum status log_writer_status(struct log_writer *writer);

/* Takes the writer offline from outside: another part of the directory failed. */
void log_writer_fail(struct log_writer *writer, enum status status);

struct log_shard_settings {
    size_t tail_budget_bytes;  /* batches kept in memory for readers, all logs of the shard
                                  together; 0 means 32 MiB */
    size_t open_file_limit;    /* cached descriptors of the shard's logs; 0 means 512 */
    uint32_t write_after_ms;   /* a batch waits this long for company, in a log without readers
                                  up to 16 times as long; 0 means 200 */
    size_t write_after_bytes;  /* or until the log has this much; 0 means 256 KiB */
    size_t sync_after_bytes;   /* a file is synced when this much of it is not; 0 means 4 MiB */
    size_t direct_from_bytes;  /* of a log without readers, a write of this much goes past the page
                                  cache; 0 means 256 KiB */
    size_t placed_limit_bytes; /* of batches that are placed and not released; 0: none is */
    uint32_t read_lately_ms;   /* a log that was read so lately has readers; 0 means 60000 */
    uint32_t idle_tail_ms;     /* written batches of a log that was silent so long leave memory;
                                  0 means 10000 */
    /* Wakes the shard's thread, from the writer's thread: it shall call log_shard_drain. May be
     * null in a simulation. */
    void (*wake)(void *context);
    void *context;
};

/* What the logs of one event loop share: memory budget, open files, dirty logs, finished jobs.
 * Owned and used by that loop's thread alone. */
struct log_shard *log_shard_new(struct log_writer *writer,
    const struct log_shard_settings *settings);

/* All logs of the shard are closed and the writer has stopped or has no job of it. */
void log_shard_free(struct log_shard *shard);

/* Runs `done` of the finished jobs. Call it when woken. Returns how many there were. */
size_t log_shard_drain(struct log_shard *shard);

/* Hands dirty logs that are due to the writer and trims memory. Call it every 50 ms or so. */
void log_shard_tick(struct log_shard *shard, int64_t now_ms);

/* Changes open_file_limit. */
void log_shard_limit_files(struct log_shard *shard, size_t limit);

/* The producer state of the shard's logs (storage/producer_state.h). */
struct producer_pool *log_shard_producers(struct log_shard *shard);

/* How many jobs of the shard are not done yet (not counting delayed ones). */
size_t log_shard_jobs(const struct log_shard *shard);

/* Whether unwritten batches exceed 1.5 times the tail budget, and at least 4 MiB, while writes are
 * in flight. Appending more would grow the tails without bound. */
bool log_shard_is_behind(const struct log_shard *shard);

/* The bytes of unwritten batches beyond the tail budget, while writes are in flight. */
size_t log_shard_excess_bytes(const struct log_shard *shard);

struct log_shard_stats {
    size_t tail_bytes;
    size_t open_files;
    uint64_t written_bytes;
    uint64_t writes;
    uint64_t syncs;
    uint64_t runs;            /* of placed batches */
    uint64_t run_bytes;
    uint64_t compacted_rolls; /* segments of compacted logs that were finished */
    uint64_t cleaner_read_bytes;
    uint64_t cleaner_written_bytes;
    uint64_t corruptions;     /* ranges and files that were found corrupt */
    uint64_t repairs;         /* ranges that were overwritten with good batches */
    uint64_t index_rebuilds;
    uint64_t verified_bytes;
};

/* A snapshot of the counters. */
void log_shard_read_stats(const struct log_shard *shard, struct log_shard_stats *stats);

#endif
