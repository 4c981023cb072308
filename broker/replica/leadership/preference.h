/* Moves leaderships to replicas of a lower rank (broker/metadata/leader_rank.h). Each shard lists
 * the partition groups that it leads against a preference, and tries those once a second. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_PREFERENCE_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_PREFERENCE_H

#include <stdint.h>

#include "base/list.h"

struct group;
struct replicas;

struct group_preference {
    struct list_link link; /* in the shard's `unmet` */
    uint32_t ranks;        /* a hash of the replicas' ranks */
    uint32_t transfers;    /* recent ones from this node, with these ranks */
    uint64_t transfer_ms;
};

struct preferences {
    struct list unmet;
    uint64_t unmet_count;
    bool is_used;  /* a preference has applied on this shard */
    bool is_stale; /* the cluster image has changed since the last pass began */
};

/* After a change of the group's topic, or of whether this node leads it. */
void preference_note(struct group *group);

/* After a change of the cluster image. */
void preference_cluster_changed(struct replicas *replicas);

/* Starts the transfers that are due. */
void preference_tick(struct replicas *replicas, uint64_t now_ms);

/* The node's rank for this group; 0 for the metadata log. */
int32_t preference_rank(const struct group *group, int32_t node);

/* The best follower that can lead now. RAFT_NO_NODE without one, or without a preference. */
int32_t preference_successor(const struct group *group);

#endif
