/* Which applied batches the logs must hold (storage/cache/log_cache.h).
 *
 * An applied entry is stable when no election can drop it any more: this replica has synced it,
 * or a later entry that is never cached has committed. Checkpoints and catch-ups end there. */
#ifndef OTTLA_BROKER_REPLICA_CACHING_HELD_BATCHES_H
#define OTTLA_BROKER_REPLICA_CACHING_HELD_BATCHES_H

#include <stdint.h>

struct group;
struct journal_record;
struct raft_entry;

struct stable_entry {
    uint64_t index;
    uint64_t term;
};

/* The entry is about to be applied. */
void held_batches_apply(struct group *group, const struct raft_entry *entry);

/* The journal has synced the group's records up to this one. */
void held_batches_synced(struct group *group, const struct journal_record *record);

/* For logs that stop being a replica: lets all batches reach their files. */
void held_batches_release(struct group *group);

/* The last stable entry. */
struct stable_entry held_batches_stable(const struct group *group);

#endif
