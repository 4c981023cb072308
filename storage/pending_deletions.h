/* The topics of which a data directory is still removing replicas. No other replica of a topic with
 * such a name, in any case, may open its logs there yet. Thread-safe. */
#ifndef OTTLA_STORAGE_PENDING_DELETIONS_H
#define OTTLA_STORAGE_PENDING_DELETIONS_H

#include <stdbool.h>

#include "base/view.h"

struct pending_deletions;

/* An empty set. */
struct pending_deletions *pending_deletions_new(void);

/* Frees an empty set. */
void pending_deletions_free(struct pending_deletions *deletions);

/* Adds a name. It stays until it has been removed as often as it was added. */
void pending_deletions_add(struct pending_deletions *deletions, struct view topic);

/* Undoes one pending_deletions_add. */
void pending_deletions_remove(struct pending_deletions *deletions, struct view topic);

/* Whether the name is in the set. */
bool pending_deletions_contain(struct pending_deletions *deletions, struct view topic);

#endif
