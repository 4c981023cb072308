/* Preferred directories (KIP-113): where to create a replica that the node does not have yet.
 * They are kept in memory only, as in Kafka. Any thread may use them. */
#ifndef OTTLA_STORAGE_DIRS_DIR_HINTS_H
#define OTTLA_STORAGE_DIRS_DIR_HINTS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

enum { DIR_HINTS_MAX = 10000 };

struct dir_hints {
    pthread_mutex_t lock;
    struct dir_hint *by_name; /* the oldest first */
};

/* Starts with none. */
void dir_hints_init(struct dir_hints *hints);

/* Releases all hints and the lock. */
void dir_hints_free(struct dir_hints *hints);

/* Whether there is no hint. */
bool dir_hints_are_empty(struct dir_hints *hints);

/* Adds or replaces a hint. Beyond DIR_HINTS_MAX, the oldest is dropped. */
void dir_hints_put(struct dir_hints *hints, struct view topic, int32_t partition, int dir);

/* Removes the partition's hint and stores its directory; false if there is none. */
bool dir_hints_take(struct dir_hints *hints, struct view topic, int32_t partition, int *dir);

#endif
