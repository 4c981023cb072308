/* The replication factor that a topic is to have. A topic that was created with fewer replicas, for
 * lack of brokers, is raised by the balancer (docs/internals/metadata.md#replication-factors).
 *
 * An internal topic follows its key. A controller may lack the brokers' keys, so each broker
 * registers them as features. While a broker of release 0.7.0 is registered, which does not, no
 * topic that follows a key is raised.
 *
 * An operator's change of the factor ends all that, by a flag in a GroupReplicasRecord. Release
 * 0.7.0 ignores that flag and the wanted factor, and its snapshots drop them. */
#ifndef OTTLA_BROKER_METADATA_REPLICATION_FACTOR_H
#define OTTLA_BROKER_METADATA_REPLICATION_FACTOR_H

#include "broker/metadata/image.h"

/* The default of each key in factor_keys. */
enum { USUAL_REPLICATION_FACTOR = 3 };

/* topic_image.wanted_factor is positive, or one of these. The values are stored. */
enum {
    FACTOR_UNRECORDED = 0, /* an internal topic follows its key, and another one stays as it is */
    FACTOR_CHOSEN = -1,    /* by an operator, so the topic stays as it is */
    FACTOR_DEFAULT = -2,   /* the usual one, or a lower default.replication.factor */
};

/* A broker registers each of these keys as a feature. Its max version is the value that the broker
 * has set, or 0. */
enum { FACTOR_KEY_COUNT = 4 };
extern const enum config_key factor_keys[FACTOR_KEY_COUNT];

/* The key of the topic's replication factor. */
enum config_key factor_key(struct view topic_name);

/* The value that this configuration sets; 0 if it sets none. */
int16_t factor_set_in(const struct config *config, enum config_key key);

/* The highest value that a registered broker has set, or else this node's; 0 if none has one. */
int16_t factor_set_in_cluster(const struct image *image, enum config_key key);

/* The replicas that the topic's partitions are raised to; 0 if they are not. */
int32_t factor_wanted(const struct image *image, const struct topic_image *topic);

#endif
