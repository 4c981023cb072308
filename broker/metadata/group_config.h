/* The effective configuration of a consumer, share or streams group: its own value (config resource
 * type 32), else that of the broker key behind it, else the default.
 *
 * The own values form one sorted table that the metadata image shares with the cluster images.
 * So a change copies one chunk of the table's pointers, and a lookup on a shard is a binary
 * search without a lock. */
#ifndef OTTLA_BROKER_METADATA_GROUP_CONFIG_H
#define OTTLA_BROKER_METADATA_GROUP_CONFIG_H

#include "broker/metadata/cluster_image.h"

/* The value of a GROUP_CONFIG_ key, or of a broker key with its cluster-wide dynamic value. It
 * lives as long as the image and the configuration; the null view is a null value. */
struct view group_config_text(const struct cluster_image *cluster, const struct config *config,
                              struct view group, enum config_key key);

/* The same for keys of these types. A group's own number is clamped to the broker's min and max. */
int64_t group_config_number(const struct cluster_image *cluster, const struct config *config,
                            struct view group, enum config_key key);
bool group_config_bool(const struct cluster_image *cluster, const struct config *config,
                       struct view group, enum config_key key);

#endif
