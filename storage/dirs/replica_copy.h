/* Copies the files of a partition group to another data directory of the node.
 *
 * The copy grows in TARGET/moving/GROUP, in passes. While the replica is in use, a pass copies only
 * bytes that no longer change, so the size of a copied file says where to continue. The logs must
 * not be compacted meanwhile. The final pass copies the rest, and needs logs that do not change.
 * A segment that was repaired, or replaced under its name, is copied again by the next pass.
 * One thread at a time may use a copy. */
#ifndef OTTLA_STORAGE_DIRS_REPLICA_COPY_H
#define OTTLA_STORAGE_DIRS_REPLICA_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "storage/partition_log.h"

struct checkpoint_store;
struct replica_copy;

/* A data directory. Both are borrowed. */
struct replica_copy_dir {
    const char *path;
    struct checkpoint_store *checkpoints;
};

/* Touches no file yet. */
struct replica_copy *replica_copy_new(struct replica_copy_dir source,
                                      struct replica_copy_dir target, uint64_t group);

/* Releases the memory; the files stay. */
void replica_copy_free(struct replica_copy *copy);

/* Starts a pass without logs. */
void replica_copy_begin_pass(struct replica_copy *copy, bool is_final);

/* Adds a log to the pass, up to its current end; a nested log comes after its parent. On the log's
 * shard. The log must be flushed before the first step. */
void replica_copy_add_log(struct replica_copy *copy, const struct log_identity *identity,
                          struct partition_log *log);

/* Copies, verifies and syncs at most `max_bytes`. STATUS_NOT_FOUND: a source file has been removed,
 * and the pass must be started again. STATUS_CORRUPT: the copy differs from the source, or the
 * final pass has missed a segment or the checkpoint. Blocks. */
MUST_USE enum status replica_copy_step(struct replica_copy *copy, size_t max_bytes,
                                       size_t *copied_bytes);

/* Whether the pass needs no further step. */
bool replica_copy_is_done(const struct replica_copy *copy);

/* After the final pass. STATUS_BUSY: another topic has a log's directory in the target. Blocks. */
MUST_USE enum status replica_copy_check_target(const struct replica_copy *copy);

/* After that check: renames the logs and the checkpoint into place, durably. Blocks. */
MUST_USE enum status replica_copy_install(const struct replica_copy *copy);

/* Removes the files that were not installed. Blocks. */
MUST_USE enum status replica_copy_remove(const struct replica_copy *copy);

/* Removes all unfinished copies in a data directory. Blocks. */
MUST_USE enum status replica_copy_remove_all(const char *directory);

#endif
