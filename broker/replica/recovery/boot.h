/* What the journal held when the process started, sorted by group, until each group takes its part.
 *
 * Filled by the journal's replay before any shard runs; then a group's part is used once, by its
 * own shard. Entries below a mark are dropped while reading, so that memory is bounded by what the
 * checkpoints do not cover yet.
 */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_BOOT_H
#define OTTLA_BROKER_REPLICA_RECOVERY_BOOT_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/buffer.h"
#include "broker/replica/startup.h"
#include "raft/raft.h"
#include "storage/checkpoint.h"
#include "storage/journal/journal.h"

/* The journal's mark of a group whose records were set aside. */
#define BOOT_ALL_KEPT UINT64_MAX

/* Appends an entry to the part's records, with a reference of its own. */
void boot_add(struct journal_boot *part, const struct journal_record *record);

/* The part that a replay would give for a replica whose checkpoint is at `mark`. `vote` has the
 * group, the tag and the index; the rest is Raft's. The caller owns the result. */
struct journal_boot *boot_capture(const struct raft *raft, struct journal_record vote,
                                  uint64_t mark);

/* Releases a part's entries. A captured part is freed, and another stays until boot_free. Null is
 * allowed. */
void boot_release(struct journal_boot *part);

/* Drops the group's part, if there is one. While no group but that of the metadata is open. */
void boot_forget(struct boot *boot, uint64_t group);

/* Drops the entries that a checkpoint at this index has covered. */
void boot_raise_mark(struct journal_boot *part, uint64_t mark);

#endif
