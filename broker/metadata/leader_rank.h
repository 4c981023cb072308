/* Which replica should lead, by ottla.leader.racks and ottla.leader.demoted.brokers. A lower rank
 * is better, and the preferred leader is the first replica of the lowest rank. Ranks follow from
 * the metadata alone, so that no two nodes pass a leadership back and forth.
 *
 * For that, a broker registers the default of its file as a feature named
 * ottla.leader.racks=LIST. Raft does not know ranks: a leader transfers to a follower of a
 * strictly lower one. */
#ifndef OTTLA_BROKER_METADATA_LEADER_RANK_H
#define OTTLA_BROKER_METADATA_LEADER_RANK_H

#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"

/* A broker registers a feature of this name, followed by the value in its own file. */
#define LEADER_RACKS_FEATURE "ottla.leader.racks="

/* A rank is the position of the broker's rack in the list, plus these. */
enum {
    LEADER_RANK_FLAPPING = 1 << 16, /* a leader adds it for its followers */
    LEADER_RANK_DEMOTED = 1 << 17,
};

/* The dynamic default, or else the file's value of the broker that registered last with one. */
struct view leader_default_racks(const struct image *image);

/* The topic's own list of racks, or else the default. */
struct view leader_racks(const struct topic_override *overrides, uint32_t count,
                         struct view default_racks);

/* The position of the rack in the list, or the list's length. */
int32_t leader_rack_rank(struct view racks, struct view rack);

/* Whether ottla.leader.demoted.brokers has the broker. */
bool leader_is_demoted(const struct image *image, int32_t broker);

/* 0 for all brokers if neither key is set. */
int32_t leader_rank(const struct cluster_image *cluster, const struct topic_image *topic,
                    int32_t broker);

/* The preferred leader, whether or not it is available. */
int32_t leader_preferred(const struct cluster_image *cluster, const struct topic_image *topic,
                         const struct partition_group *group);

/* The first of the topic's racks that no broker has, or the null view. */
struct view leader_unknown_rack(const struct cluster_image *cluster,
                                const struct topic_image *topic);

#endif
