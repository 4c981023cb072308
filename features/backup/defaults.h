/* The brokers' defaults for topic configs, and their keys of access control and offset retention.
 * Each broker reports its own, because a dedicated controller may have other properties. Pure. */
#ifndef OTTLA_FEATURES_BACKUP_DEFAULTS_H
#define OTTLA_FEATURES_BACKUP_DEFAULTS_H

#include "broker/config/carried.h"
#include "messages/backups.h"

enum { DEFAULTS_MAX = 128 };

/* Start it as `{arena}`; the arena has no limit. */
struct broker_defaults {
    struct arena *arena;
    int32_t count;
    struct backup_metadata_setting items[DEFAULTS_MAX];
    bool is_mixed[DEFAULTS_MAX]; /* the brokers differ */
    bool is_set[DEFAULTS_MAX];   /* on some broker, and not to -1 */
    struct view lowest[DEFAULTS_MAX];
};

/* Adds a setting of one broker. Of different limits, the highest stays. */
void defaults_add(struct broker_defaults *defaults, struct backup_metadata_setting setting);

/* Adds all settings of a node. */
void defaults_add_config(struct broker_defaults *defaults, const struct config *config);

/* Replaces the brokers' values with the cluster-wide ones of this configuration. */
void defaults_apply_cluster_wide(struct broker_defaults *defaults, const struct config *config);

/* The lowest limit of any broker; the null view if it is unknown. */
struct view defaults_lowest(const struct broker_defaults *defaults, struct view name);

/* Whether somebody has set this limit on some broker. */
bool defaults_has_set_limit(const struct broker_defaults *defaults, struct view name);

/* Whether every broker has this limit or a higher one. */
bool defaults_reach(const struct broker_defaults *defaults,
                    const struct backup_metadata_setting *setting);

/* The value of a key; the null view if it is unknown. */
struct view defaults_find(const struct backup_metadata_setting *items, int32_t count,
                          enum config_key key);

/* Whether some broker has another value. */
bool defaults_differ(const struct broker_defaults *defaults,
                     const struct backup_metadata_setting *setting);

#endif
