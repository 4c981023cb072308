/* Write caching: a replica acknowledges ordinary batches when they are in the page cache.
 *
 *   append -> segment and cache file (cache_queue.c) -> Raft's PERSISTED
 *          -> later: sync the segment -> references in the journal (cache_sync.c)
 *
 * Any other record of the partition group first takes all cached entries to the journal, so the
 * journal always has a prefix of the Raft log. A token in the vote says that the replica caches;
 * finding one at a start means that the tail may be lost. See docs/internals/storage.md. */
#ifndef OTTLA_BROKER_REPLICA_CACHING_WRITE_CACHE_H
#define OTTLA_BROKER_REPLICA_CACHING_WRITE_CACHE_H

#include "storage/journal/journal.h"

struct group;
struct journal_boot;
struct raft_message;

/* After Raft's log is restored: takes the entries that came from cache files to the journal. */
void write_cache_open(struct group *group, const struct journal_boot *boot);

/* The topic's settings or the cluster format level may have changed. */
void write_cache_configure(struct group *group);

/* After a step of Raft: stores or removes the token if that is due. */
void write_cache_update(struct group *group);

/* Gives a vote that is about to be written a new token, or none. */
void write_cache_fill_vote(struct group *group, struct journal_record *vote);

/* Raft's APPEND. False if the entries must be synced. */
MUST_USE bool write_cache_append(struct group *group, uint64_t first, uint64_t last, uint64_t term);

/* The last entry that may be applied now, of those up to `index`. */
uint64_t write_cache_apply_limit(const struct group *group, uint64_t index);

/* Whether the journal has all of the group's entries, and no batch is held. */
bool write_cache_is_empty(const struct group *group);

/* Submits all cached entries to the journal, whole. Later ones wait for that write. */
void write_cache_drain(struct group *group);

/* Starts to sync the acknowledged entries in the background. */
void write_cache_sync(struct group *group);

/* A reader waits for held batches: syncs all present entries as soon as they are written. */
void write_cache_hurry(struct group *group);

/* Responds to a vote request if the replica is corrupt, or its directory is no longer in log.dirs.
 * Its repair needs a leader, and an election after lost tails would otherwise wait for it. Any
 * other offline replica stays silent, because it may return with the only copy of a tail. */
void write_cache_abstain(const struct group *group, const struct raft_message *message);

/* Warns if lost tails have kept the group without a leader for some time. */
void write_cache_tick(struct group *group, uint64_t now_ms);

/* At a shutdown or a failure: syncs everything, removes the token, and then writes a checkpoint. */
void write_cache_stop(struct group *group);

/* With the group. */
void write_cache_free(struct group *group);

#endif
