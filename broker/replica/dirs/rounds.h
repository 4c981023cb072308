/* Checkpoint rounds: all shards checkpoint their changed groups of a data directory at the same
 * time, so that one sync of the file system serves them all (docs/internals/storage.md).
 *
 * A round only starts checkpoints. Each ends by itself, so a stuck group holds up no other. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_ROUNDS_H
#define OTTLA_BROKER_REPLICA_DIRS_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

struct replicas;
struct shard_dir;

/* One shard's part in the rounds of a directory. */
struct round_part {
    uint64_t number;        /* of the latest that it has joined */
    uint64_t start_ms;      /* when it did; monotonic */
    uint64_t journal_bytes; /* that the journal had written by then */
    bool has_more;          /* groups are left for the next tick */
};

/* Starts a round, if the shard has a changed group in the directory. */
void rounds_start(struct replicas *replicas, struct shard_dir *dir);

/* Starts one when the journal fills or the interval is over, and continues a large one. */
void rounds_tick(struct replicas *replicas, struct shard_dir *dir, uint64_t now_ms);

/* Checkpoints all of this shard's changed groups at once, as for a stop. */
void rounds_checkpoint_all(struct shard_dir *dir);

#endif
