/* A group's checkpoint: up to which Raft index its partition logs are synced, and how far each log
 * reaches. It is JSON: a line in checkpoint_store.h's shared file, or a file of its own that is
 * replaced atomically. The functions here that touch files know only the latter.
 *
 * It is written after the sync that it vouches for, and before journal_mark tells the journal that
 * the entries are not needed. What it says of the logs can be found by scanning them, when it is
 * missing or broken; the index and the members cannot. */
#ifndef OTTLA_STORAGE_CHECKPOINT_H
#define OTTLA_STORAGE_CHECKPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/uuid.h"
#include "io/file_whole.h"

enum { CHECKPOINT_VERSION = 1 };

struct checkpoint_partition {
    struct uuid topic_id;
    int32_t partition;
    int64_t next_offset; /* the log is synced up to here */
    int64_t log_start;   /* first offset that may be read */
    struct buffer checksums; /* of storage/verify/log_checksums.h; checkpoint_free frees them */
    struct buffer past_producers; /* opaque, and freed likewise; empty if they are unknown */
    struct buffer index_end;      /* this and the next are of storage/flush/unsaved.h; likewise */
    struct buffer producers;
    struct buffer arrivals; /* of storage/arrivals.h; likewise */
    struct buffer deletions; /* opaque; likewise */
};

/* A member of the group; ids and flags are the caller's business. */
struct checkpoint_member {
    int32_t id;
    uint8_t flags;
};

struct checkpoint {
    uint64_t group;
    uint64_t index; /* every entry up to and with it is in the partition logs, on the disk */
    uint64_t term;  /* of that entry */
    struct checkpoint_member *members; /* as of that entry; none: those of the group's creation */
    size_t member_count;
    uint64_t members_index; /* of the entry that made them */
    int32_t move_epoch; /* the latest reassignment epoch up to that entry; 0: none */
    struct checkpoint_partition *partitions;
    size_t partition_count;
    uint32_t unclean_term; /* of an unclean election that precedes that entry; 0: none */
    bool has_unclean_term; /* false in the files of release 0.4.0 or older */
    struct buffer lost_tail; /* opaque, and freed by checkpoint_free; empty: none */
};

/* The path of the group's directory, and of what lies in it when the name is not empty. */
void checkpoint_path(const char *groups_directory, uint64_t group, const char *name,
    char path[FILE_PATH_MAX]);

/* The content of the checkpoint's file. The caller frees it. */
char *checkpoint_text(const struct checkpoint *checkpoint);

/* The same on one line, which starts with the group. */
void checkpoint_append_line(const struct checkpoint *checkpoint, struct buffer *lines);

/* Parses either, with the results of checkpoint_read. The path is for log lines. */
MUST_USE enum status checkpoint_parse(struct view text, uint64_t group, const char *path,
    struct checkpoint *checkpoint);

/* Replaces <groups_directory>/<group>/checkpoint, making the directory when needed, synced with
 * its directory before it returns. Blocks: run it as a job of the log writer. */
MUST_USE enum status checkpoint_write(const char *groups_directory,
    const struct checkpoint *checkpoint);

/* Reads a group's checkpoint; checkpoint_free it afterwards. STATUS_NOT_FOUND when there is none,
 * STATUS_CORRUPT when it is broken or names another group, STATUS_UNSUPPORTED when its version is
 * newer, others when it cannot be read. */
MUST_USE enum status checkpoint_read(const char *groups_directory, uint64_t group,
    struct checkpoint *checkpoint);

/* The entry of a partition, or null. */
const struct checkpoint_partition *checkpoint_find(const struct checkpoint *checkpoint,
    struct uuid topic_id, int32_t partition);

/* Removes the group's directory for good: synced before it returns. STATUS_OK when there is none.
 * Blocks. */
MUST_USE enum status checkpoint_remove(const char *groups_directory, uint64_t group);

/* Releases partitions and members, and zeroes the structure. */
void checkpoint_free(struct checkpoint *checkpoint);

#endif
