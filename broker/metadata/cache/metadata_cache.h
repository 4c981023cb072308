/* A shard's copy of the cluster metadata: every topic, and the brokers. Only its shard uses it, and
 * only broker/replica/replicas.c changes it, together with the replicas that a change concerns. */
#ifndef OTTLA_BROKER_METADATA_CACHE_METADATA_CACHE_H
#define OTTLA_BROKER_METADATA_CACHE_METADATA_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"
#include "base/view.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/metadata/topic_index.h"
#include "broker/metadata/topic_refs.h"

struct metadata_cache {
    struct cluster_image *cluster; /* a reference; never null, and always with this node */
    struct topic_index topics_by_name;
    struct topic_index topics_by_id;
    struct topic_refs topic_refs;
    uint64_t version;               /* rises when the cluster image or a topic changes */
    int64_t inherited_producer_ids; /* the highest of any topic so far */
    uint64_t new_groups_until_ms;   /* monotonic; until then, some partition groups are new */
    bool has_retention_groups;      /* a topic has had ottla.retention.groups */
};

/* One user's place in broker/quorum/lag/metadata_barrier.h. Start it zeroed. It belongs to one
 * shard, and needs no cleanup. */
struct metadata_barrier {
    uint64_t check; /* the first of the shard's checks that counts for it */
};

/* A cache without topics. It takes over the reference to `cluster`. */
struct metadata_cache *metadata_cache_new(struct cluster_image *cluster);
void metadata_cache_free(struct metadata_cache *cache);

/* A topic by name or id, or null. It is borrowed until the next metadata change. */
struct topic_image *metadata_topic(const struct metadata_cache *cache, struct view name);
struct topic_image *metadata_topic_by_id(const struct metadata_cache *cache, struct uuid id);

/* Whether the topic is known, with this partition. */
bool metadata_has_partition(const struct metadata_cache *cache, struct uuid id, int32_t partition);

/* Calls `each` for every topic, sorted by name. */
void metadata_each_topic(const struct metadata_cache *cache,
                         void (*each)(void *context, struct topic_image *topic), void *context);

#endif
