/* The checkpoints of a data directory.
 *
 * From format level 10 on they share one file, groups/checkpoints.jsonl, so that a round records
 * any number of them with one append. A group's latest line counts, and takes precedence over the
 * file of its own (checkpoint.h) that it may have from before. The metadata log keeps its own file.
 *
 * Each write goes to a copy first, and ends with a CRC of the whole file. So one of the two is
 * always complete: after a power failure, and also if the other is corrupt or missing. Of two
 * complete ones, the one with the later write counts.
 *
 * Any thread may call these functions. All of them may block, but a read does not wait for a write.
 */
#ifndef OTTLA_STORAGE_CHECKPOINT_STORE_H
#define OTTLA_STORAGE_CHECKPOINT_STORE_H

#include "storage/checkpoint.h"

#define CHECKPOINT_STORE_NAME "checkpoints.jsonl"
#define CHECKPOINT_STORE_COPY_NAME "checkpoints.copy.jsonl"

struct checkpoint_store;

/* Reads nothing yet. The path is borrowed. */
struct checkpoint_store *checkpoint_store_new(const char *groups_directory);

/* For a broker's start: reads the shared file and writes it again, because it may be only in the
 * page cache. After an error the other functions try that again, and fail while it fails. */
void checkpoint_store_recover(struct checkpoint_store *store);

/* Releases the memory. */
void checkpoint_store_free(struct checkpoint_store *store);

/* As checkpoint_read. If neither shared file is valid, a group without a file of its own gets
 * STATUS_CORRUPT. */
MUST_USE enum status checkpoint_store_read(struct checkpoint_store *store, uint64_t group,
                                           struct checkpoint *checkpoint);

/* Replaces these checkpoints durably. Without `shares`, a group that is not in the shared file yet
 * gets a file of its own. After an error each may be the old or the new one. */
MUST_USE enum status checkpoint_store_write(struct checkpoint_store *store,
                                            const struct checkpoint *const *checkpoints,
                                            size_t count, bool shares);

/* Removes their checkpoints and directories durably. After STATUS_NO_SPACE they read as corrupt,
 * until the next successful write removes them. */
MUST_USE enum status checkpoint_store_remove(struct checkpoint_store *store, const uint64_t *groups,
                                             size_t count);

/* Appends the uint64_t id of each group with a checkpoint or a directory, some of them twice. */
MUST_USE enum status checkpoint_store_list(struct checkpoint_store *store, struct buffer *groups);

#endif
