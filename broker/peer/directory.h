/* Who leads each partition group, and which of its replicas lag, as every thread may ask: soft
 * state.
 *
 * An epoch has one leader, so who leads it by its own word, or by Raft's, stays here until a later
 * epoch is known, or it says itself that it leads no more, or does not name the group when it says
 * on a new link what it leads: a replica that hears nobody any more does not take that back, as the
 * leader need not say it again. Whether it lives is another question (peers_is_alive), for whoever
 * asks.
 *
 * Group ids are small dense numbers that are never used twice, so this is a growing array of
 * pages. The group's shard writes, everybody reads; there are no locks.
 */
#ifndef OTTLA_BROKER_PEER_DIRECTORY_H
#define OTTLA_BROKER_PEER_DIRECTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Three levels that cover every id below PARTITION_GROUP_ID_END. */
enum { DIRECTORY_PAGE_GROUPS = 1024, DIRECTORY_TABLE_PAGES = 65536, DIRECTORY_TABLES = 4096 };

#define DIRECTORY_NO_GROUP UINT64_MAX

struct directory_entry {
    _Atomic uint64_t leadership;  /* one word, so that no reader mixes two `group_leader`s */
    _Atomic uint64_t lag;         /* peer/lag.h, as a leader told it last; 0 none has */
};

struct directory_page {
    struct directory_entry entries[DIRECTORY_PAGE_GROUPS];
    /* The last epoch that had a leader, and that leader if it has announced itself and no end. */
    _Atomic uint64_t last_led[DIRECTORY_PAGE_GROUPS];
};

struct directory_table {
    _Atomic(struct directory_page *) pages[DIRECTORY_TABLE_PAGES];
};

struct directory {
    _Atomic(struct directory_table *) tables[DIRECTORY_TABLES];
    _Atomic uint64_t group_end;   /* above every id that has a page; bounds the scans */
    _Atomic uint64_t max_announced_id; /* of the groups that another node has led */
};

/* What one read gives; leader -1 when nobody leads. */
struct group_leader {
    int32_t leader;
    int32_t epoch; /* the Raft term; -1 none yet */
};

/* Makes room for the group's entry, with no leader. Any thread. */
void directory_add(struct directory *directory, uint64_t group_id);

/* Tells who leads. Only the group's own shard. */
void directory_set(struct directory *directory, uint64_t group_id, int32_t leader, int32_t epoch);

/* This node's replica is removed. Its term may be above every leader's, and would hide them all, so
 * the last epoch that had a leader counts again. Only the group's own shard. */
void directory_forget_own_term(struct directory *directory, uint64_t group_id);

/* This node, which leads, tells which replicas lag. Only the group's own shard. */
void directory_set_lag(struct directory *directory, uint64_t group_id, uint64_t lag);

/* Another node says that it leads, and which replicas lag: taken unless a later epoch is known.
 * Only the group's own shard. */
void directory_set_told(struct directory *directory, uint64_t group_id, int32_t leader,
                        int32_t epoch, uint64_t lag);

/* The group's leader if it has announced itself, and not its end; else -1. directory_get may also
 * name one whose last Raft messages were delayed. */
int32_t directory_announced_leader(const struct directory *directory, uint64_t group_id);

/* Another node says that it led in this epoch and does so no more: nobody leads, unless a later
 * epoch is known. Only the group's own shard. */
void directory_set_ended(struct directory *directory, uint64_t group_id, int32_t leader,
                         int32_t epoch);

/* The first group at or above `from` that the node is known to lead, or DIRECTORY_NO_GROUP. It
 * reads only the entries of one of `shard_count` shards; 0 of 1 has them all. */
uint64_t directory_next_led(const struct directory *directory, uint64_t from, unsigned shard,
                            unsigned shard_count, int32_t leader);

/* Who leads, as last told; {-1, -1} for a group that is not known. */
struct group_leader directory_get(const struct directory *directory, uint64_t group_id);

/* Which replicas lag (peer/lag.h), as last told; 0 when nobody has. It outlives the leader who
 * told it, until the next one does. */
uint64_t directory_lag(const struct directory *directory, uint64_t group_id);

/* Releases the pages. */
void directory_free(struct directory *directory);

#endif
