/* The placed batches that the journal refers to when a partition group is opened. */
#ifndef OTTLA_BROKER_REPLICA_BYPASS_PLACED_BOOT_H
#define OTTLA_BROKER_REPLICA_BYPASS_PLACED_BOOT_H

#include "broker/replica/startup.h"
#include "storage/partition_log.h"

struct group;
struct journal_record;
struct raft;

/* Before the logs are opened: replaces the references above the checkpoint by their batches. A
 * reference whose bytes are wrong stays. STATUS_IO if a file cannot be read now. `boot` may be
 * null. */
MUST_USE enum status placed_boot_read(struct group *group, struct journal_boot *boot,
                                      uint64_t checkpoint_index);

/* Tells the recovery of a partition's log which bytes past its known commits must stay. */
void placed_boot_keep(const struct group *group, const struct journal_boot *boot, int32_t partition,
                      struct log_recovery *recovery);

/* After Raft's log is restored: truncates it at a torn run, and gives the logs their places back if
 * all have opened. STATUS_CORRUPT, logged, if a batch that was durable is lost. */
MUST_USE enum status placed_boot_restore(struct group *group, const struct journal_boot *boot,
                                         bool has_logs);

/* Stores the reference of a restored entry. False if it has no place. */
bool placed_boot_reference(const struct journal_boot *boot, const struct journal_record *entry,
                           uint8_t *reference);

/* Before Raft starts: records that truncation in the journal, and seals the other runs. */
void placed_boot_settle(struct group *group, const struct journal_boot *boot);

#endif
