/* cordoned.log.dirs (KIP-1066): the directories that get no new replicas. A node is cordoned when
 * all of its directories are. */
#ifndef OTTLA_BROKER_CONFIG_CORDON_H
#define OTTLA_BROKER_CONFIG_CORDON_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"
#include "broker/config/config.h"

/* Whether this node is cordoned by its configuration, which config_load checked. */
bool cordon_is_configured(const struct config *config);

/* Whether the text can be this node's value: empty, a star alone, or directories of log.dirs as
 * that writes them. STATUS_INVALID: *why says what is wrong, in the arena. STATUS_LIMIT: the arena
 * is full. */
MUST_USE enum status cordon_check(const struct config *config, struct view text,
                                  struct arena *arena, struct view *why);

/* Whether a value covers the directory. */
bool cordon_covers(struct view text, struct view directory);

/* Whether `text` names only directories that `current` names. */
bool cordon_is_subset(struct view text, struct view current);

/* Whether a checked value covers all directories of a broker that has so many. */
bool cordon_covers_all(struct view text, int32_t directory_count);

#endif
