/* The replicas of a data directory whose journal was lost, and the end of that state.
 *
 * A replica with other voters recovers from them (group_loss.h). A sole replica keeps its logs. The
 * directory's mark (storage/dirs/journal_loss.h) has one hold for each shard, and the metadata
 * directory's one more for the metadata log. The release of the last hold removes the mark. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_LOST_JOURNAL_H
#define OTTLA_BROKER_REPLICA_RECOVERY_LOST_JOURNAL_H

#include <stdint.h>

struct checkpoint;
struct group;
struct group_start;
struct journal_boot;
struct replicas;

/* When Raft is made and has not started. A sole replica skips the terms that its lost votes may
 * have had. If its logs have records beyond the checkpoint, it leads only after a new one, because
 * the next recovery expects the journal to have all such records. The same holds if it has lost its
 * checkpoint, and the journal has only its vote. Starts that checkpoint. */
void lost_journal_open(struct group *group, const struct group_start *start,
                       const struct journal_boot *boot, const struct checkpoint *checkpoint);

/* Releases the shard's hold once each of its replicas in the directory is open, and has its state
 * synced in the new journal. */
void lost_journal_tick(struct replicas *replicas, uint64_t now_ms);

#endif
