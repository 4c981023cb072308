/* One data directory of a node, with the storage that its partition groups share.
 *
 * server/ owns the parts. A field is set before the shards run and constant afterwards, or is
 * thread-safe. */
#ifndef OTTLA_BROKER_DATA_DIR_H
#define OTTLA_BROKER_DATA_DIR_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/status.h"
#include "base/uuid.h"
#include "storage/flush/write_pacer.h"

/* The index of the directory that has the metadata log and the node's own files. The others are
 * secondary directories. */
enum { METADATA_DIR = 0 };

/* In log.dirs. */
enum { DATA_DIRS_MAX = 64 };

/* The diverged replicas that a directory keeps (replica/divergence/aside.h). */
struct diverged_copies {
    atomic_int copies;
    uint64_t count_ms; /* when to count them next; this and the rest are shard 0's */
    bool is_counted;
    bool is_counting;
};

/* Shard 0's state of replica/dirs/journal_stamps.h. */
struct journal_stamps {
    uint64_t sequence; /* in the last stamp */
    uint64_t next_ms;
    bool is_writing;
};

struct data_dir {
    struct broker *broker;
    int index; /* in the node's `dirs` */
    char *path;
    struct uuid id; /* zero: unknown */
    bool is_listed; /* in log.dirs; false: only the directory table knows it, and it is offline */
    bool has_lost_journal; /* declared so, or in a secondary directory empty despite checkpoints */
    bool may_recover;      /* after a failure, a successful write shows that it works again */
    _Atomic int failure;   /* enum status */
    _Atomic int64_t stalled_ms; /* for how long its I/O has made no progress */
    struct log_dir *log_dir;    /* this and disk_space may be null if it is offline */
    struct disk_space *disk_space;
    /* The main thread closes the journal of an offline secondary directory, with the lock, once
     * all shards have detached. Shards use the pointer in their shard_dir instead. */
    struct journal *journal;
    pthread_mutex_t journal_lock;
    const char *journal_path;
    struct journal_link *link; /* null: the journal is in this directory */
    struct journal_stamps stamps;
    bool journal_shares_device; /* despite the link */
    bool awaits_journal_move;   /* the format level was too low for ottla.journal.dirs */
    atomic_int detached_shards;
    struct log_writer *writer;
    struct write_pacer pacer;
    struct diverged_copies diverged;
    _Atomic uint64_t mean_backlog_bytes; /* replica/bypass/run_queue.h */
    struct boot *boot;                   /* the journal's records at startup */
};

/* Whether the directory has failed. It then stays offline until the node restarts. */
static inline bool data_dir_is_offline(const struct data_dir *dir)
{
    return atomic_load(&dir->failure) != STATUS_OK;
}

/* Whether its I/O has made no progress for a second or more (server/disk_watchdog.h). A thread that
 * has other work must not touch it then. */
static inline bool data_dir_is_stalled(const struct data_dir *dir)
{
    return atomic_load(&dir->stalled_ms) > 0;
}

/* The number of diverged replicas that these directories keep. */
static inline int data_dirs_diverged_copies(const struct data_dir *dirs, int count)
{
    int copies = 0;
    for (int i = 0; i < count; i++) {
        copies += atomic_load(&dirs[i].diverged.copies);
    }
    return copies;
}

#endif
