/* The data directory: its lock, its identity (meta.properties, in Kafka's format) and where things
 * lie in it.
 *
 *   .lock                          held while a broker uses the directory
 *   .incomplete                    see log_dir_is_incomplete
 *   meta.properties                version, cluster.id, node.id, directory.id
 *   journal/                       see storage/journal/journal.h
 *   replica-journal/               its name in a secondary directory
 *   metadata.directory             in a secondary directory: the id of the metadata directory
 *   groups/                        see storage/checkpoint_store.h
 *   TOPIC-PARTITION/               see storage/partition_log.h
 *   TOPIC-PARTITION.ID-delete/     a deleted partition, on its way out; removed at the next start
 *                                  when a crash came between
 */
#ifndef OTTLA_STORAGE_LOG_DIR_H
#define OTTLA_STORAGE_LOG_DIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/uuid.h"

#define LOG_DIR_JOURNAL_NAME "journal"
#define LOG_DIR_SECONDARY_JOURNAL_NAME "replica-journal"

enum { LOG_DIR_CLUSTER_ID_MAX = 64 };

struct checkpoint_store;
struct file;
struct log_dir;

struct log_dir_identity {
    char cluster_id[LOG_DIR_CLUSTER_ID_MAX + 1]; /* base64 of a uuid as Kafka's, or any text */
    int32_t node_id;
    struct uuid directory_id;
};

struct log_dir_settings {
    const char *path;       /* made with its parents when missing */
    int32_t node_id;        /* must be that of an existing directory */
    const char *cluster_id; /* must be that of an existing directory; null or empty: take what is
                               there, or a new one */
    bool has_peers;         /* a new directory is incomplete until log_dir_complete */
    struct uuid directory_id; /* of a new directory; zero: any */
    bool is_secondary;      /* another directory of the node has the metadata log */
    /* Lines before and after the keys of a new meta.properties; null: none. */
    const char *first_line;
    const char *last_line;
};

/* Makes or opens the directory, takes its lock, and reads or writes meta.properties. Says in the
 * log what is wrong and what to do. STATUS_BUSY: another process uses it. STATUS_INVALID: it
 * belongs to another node or cluster, or meta.properties cannot be read. Else as io/file.h. */
MUST_USE enum status log_dir_open(const struct log_dir_settings *settings, struct log_dir **dir);

struct log_dir_state {
    bool is_formatted; /* it has meta.properties */
    bool has_data;     /* a broker ran with this as its metadata directory */
};

/* Looks at a directory, which may be missing, without opening it. */
MUST_USE enum status log_dir_inspect(const char *path, struct log_dir_state *state);

/* The id of the metadata directory that a secondary directory belongs to. STATUS_NOT_FOUND: it was
 * never used as one. */
MUST_USE enum status log_dir_read_owner(const char *path, struct uuid *owner);

/* Records that id, unless there is one. Durable. */
MUST_USE enum status log_dir_set_owner(struct log_dir *dir, struct uuid owner);

/* What log_dir_open says of an existing directory's owner, without opening it: STATUS_OK with its
 * identity, or with `identity` as it was when the directory is not formatted. */
MUST_USE enum status log_dir_check(const struct log_dir_settings *wanted,
    struct log_dir_identity *identity);

/* Whether the directory holds partitions that another broker, such as Kafka, wrote. */
MUST_USE enum status log_dir_is_foreign(const char *path, bool *is_foreign);

/* Reads the identity of a directory without opening it; `identity` stays as it was when the
 * directory is not formatted. STATUS_INVALID, logged, when it is foreign or cannot be parsed. */
MUST_USE enum status log_dir_read(const char *path, struct log_dir_identity *identity);

/* Lets go of the lock. */
void log_dir_close(struct log_dir *dir);

/* Paths and identity live as long as the directory is open. The journal's home has the journal, or
 * else its location (storage/dirs/journal_link.h). */
const char *log_dir_path(const struct log_dir *dir);
const char *log_dir_journal_home(const struct log_dir *dir);
const char *log_dir_groups_path(const struct log_dir *dir);
const struct log_dir_identity *log_dir_identity(const struct log_dir *dir);

/* Its checkpoints; owned by the directory. */
struct checkpoint_store *log_dir_checkpoints(const struct log_dir *dir);

/* Whether the directory was empty at open (a first start). */
bool log_dir_is_new(const struct log_dir *dir);

/* Whether others may have more of what this node promised than it has itself: the directory was
 * made anew, now or at an earlier start, and log_dir_complete was not called yet. */
bool log_dir_is_incomplete(const struct log_dir *dir);

/* Makes it incomplete again, because a journal is lost. Durable. */
MUST_USE enum status log_dir_mark_incomplete(struct log_dir *dir);

/* Whether the file is on the directory's file system; false if that is unknown. */
bool log_dir_shares_device(const struct log_dir *dir, struct file *file);

/* The directory has what it should have. Durable; writes only the first time. A failure leaves it
 * incomplete. */
MUST_USE enum status log_dir_complete(struct log_dir *dir);

/* The directory belongs to another cluster from now on. Durable. STATUS_INVALID: the id is too
 * long. */
MUST_USE enum status log_dir_change_cluster(struct log_dir *dir, const char *cluster_id);

/* Whether its file system ignores the case of names, so that two topics can have one path. */
bool log_dir_ignores_case(const struct log_dir *dir);

/* If so, a thread holds this lock from checking the owner of a partition's directory until it has
 * created or replaced that directory. */
void log_dir_lock_names(struct log_dir *dir);
void log_dir_unlock_names(struct log_dir *dir);

/* A partition directory found on the disk. */
struct log_dir_partition {
    const char *topic; /* valid during the call */
    int32_t partition;
    struct uuid topic_id; /* from partition.metadata; zero when it is unknown */
    bool is_empty;       /* nothing was written yet, not even whose it is */
};

/* Whether this build reads `text`, the content of a meta.properties or partition.metadata file;
 * logs an error if not. A file without a version has version 0, as in Kafka. */
bool log_dir_check_version(const char *path, const char *text, int32_t max_version);

/* The topic id in the partition.metadata of a partition's directory; zero when the file is missing
 * or invalid. */
MUST_USE enum status log_dir_topic_id(const char *directory, struct uuid *topic_id);

/* Calls `each` for every partition directory that is not being deleted. It goes on after one that
 * cannot be read, and returns that error. */
MUST_USE enum status log_dir_each_partition(struct log_dir *dir,
    void (*each)(void *context, const struct log_dir_partition *partition), void *context);

/* Appends the path of each directory that a deletion has left (TOPIC-PARTITION.ID-delete), with a
 * final zero byte. Blocks. */
MUST_USE enum status log_dir_list_leftovers(struct log_dir *dir, struct buffer *paths);

/* Marks a partition directory that belongs to no topic any more as deleted (renames it). */
MUST_USE enum status log_dir_discard_partition(struct log_dir *dir, const char *topic,
    int32_t partition);

/* The same without the sync, for many partitions: the caller syncs log_dir_path afterwards. */
MUST_USE enum status log_dir_rename_discarded(struct log_dir *dir, const char *topic,
    int32_t partition);

/* Whether the directory takes writes again: writes, syncs and removes a small file and looks for
 * `free_bytes` of space. After STATUS_OK a directory that went offline may be opened again:
 * abandon the journal, close the logs, and do what a start does. Running out of file descriptors
 * does not count as a failure. Blocks. */
MUST_USE enum status log_dir_probe(struct log_dir *dir, uint64_t free_bytes);

/* The same for any folder. */
MUST_USE enum status log_dir_probe_path(const char *directory, uint64_t free_bytes);

/* Bytes that can be written, and in total, on the directory's file system. */
MUST_USE enum status log_dir_space(struct log_dir *dir, uint64_t *free_bytes,
    uint64_t *total_bytes);

#endif
