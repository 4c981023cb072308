/* Which node has which committed entries of a partition group on its disk, and what faults have
 * destroyed. From that follows which records may be lost: those of which a fault has destroyed one
 * copy, and no replica has another. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_COPIES_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_COPIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct group;
struct sim_node;

/* The records that a fault destroys, and those that the replica must keep. */
enum destroyed {
    DESTROYED_DISK,       /* nothing */
    DESTROYED_JOURNAL,    /* the entries up to its checkpoint */
    DESTROYED_PAGE_CACHE, /* the entries that it has synced */
    DESTROYED_CHECKPOINT, /* everything, unless it is rebuilt from other replicas */
};

enum { ALL_DIRS = -1 };

/* At the end of each step of a replica on the current node. */
void copies_note(const struct group *group);

/* The current node deletes its replica, perhaps after a move to another directory. */
void copies_remove(uint64_t group, bool has_moved);

/* A fault hits the replicas of topics in this data directory of the node, or in all. */
void copies_destroy(const struct sim_node *node, int dir, enum destroyed what);

/* The node's disk is taken away, which copies_destroy says next, and it returns in place of the
 * disk that the node has had since. */
void copies_put_aside(const struct sim_node *node);
void copies_bring_back(const struct sim_node *node);

/* The node is down, and the operator will not wait for it: an unclean election may pass over its
 * replicas. They keep their own history until they follow the new leader. */
void copies_give_up(const struct sim_node *node);
bool copies_is_given_up(const struct group *group);

/* Whether committed entries are lost, and faults have destroyed more than page caches. */
bool copies_may_diverge(void);

/* Whether this partition group has gone on without entries that a replica held. */
bool copies_have_lost_entries(uint64_t group);

/* The highest commit index of the metadata log. */
uint64_t copies_metadata_commit(void);

/* Null if this replica may go on without the committed entries from `first` to `last`. Otherwise
 * the reason, valid until the next call. */
const char *copies_forbid_loss(const struct group *group, uint64_t first, uint64_t last);

/* The replica begins to lead, and entries after its own may have been lost. */
void copies_lead(const struct group *group);

/* Whether a replica leads although another node has led in a later term. */
bool copies_leader_is_stale(const struct group *group);

/* Whether a fault has ever destroyed a copy of this partition group. */
bool copies_were_destroyed(uint64_t group);

/* Whether so many copies are destroyed at once, with the corrupt ones, that only an operator can
 * help. */
bool copies_need_operator(uint64_t group, size_t corrupt_count);

/* Forgets the run. */
void copies_forget(void);

#endif
