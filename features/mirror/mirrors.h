/* The mirrors of a broker: keeps a runner for each mirror in the metadata that is not promoted. */
#ifndef OTTLA_FEATURES_MIRROR_MIRRORS_H
#define OTTLA_FEATURES_MIRROR_MIRRORS_H

#include "features/mirror/host.h"
#include "broker/node.h"

struct service_memory;

/* Starts no thread. */
struct mirrors *mirrors_new(struct broker *broker, const struct mirror_service *service,
                            struct service_memory *memory);

/* On shard 0: starts and stops threads as the image requires. It does not block. */
void mirrors_tick(struct mirrors *mirrors, const struct mirror_image *image);

/* Ends all threads, before the shards stop. */
void mirrors_stop(struct mirrors *mirrors);

/* Releases everything, after the shards are closed. */
void mirrors_free(struct mirrors *mirrors);

struct mirror_sample {
    const struct mirror_report *reports[MIRROR_ROLES];
    uint64_t copied_bytes;
};

/* Any thread may take samples between these two calls. `mirrors` may be null. */
void mirrors_lock(struct mirrors *mirrors);
void mirrors_unlock(struct mirrors *mirrors);

/* The reports of this revision of the mirror, which may be empty. Valid until the unlock. */
struct mirror_sample mirrors_sample(const struct mirrors *mirrors,
                                    const struct mirror_record *mirror);

/* Whether this broker coordinates all mirrors: it is the live one with the lowest id. */
bool mirrors_is_coordinator(const struct broker *broker, const struct cluster_image *cluster);

/* Asks the mirror's coordinator for a check, if it runs here. It needs the lock. */
void mirrors_ask_check(struct mirrors *mirrors, struct view name, int64_t check_id);

#endif
