/* Journals that take no writes although their data disk works. Either case ends with the failure
 * of the directory:
 * - A journal stays full for ottla.log.dir.io.timeout.ms, whatever pins it.
 * - The device of a separate journal fails. The replicas first write their last checkpoints, which
 *   puts all committed records on the data disk. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_JOURNAL_WATCH_H
#define OTTLA_BROKER_REPLICA_DIRS_JOURNAL_WATCH_H

#include <stdbool.h>
#include <stdint.h>

struct replicas;

/* Of a shard's part of a directory. */
struct journal_watch {
    uint64_t checked_ms; /* this and `stalls` are used on shard 0 */
    uint64_t stalls;
    bool has_saved;
};

/* For each tick of a shard. */
void journal_watch_tick(struct replicas *replicas, uint64_t now_ms);

#endif
