/* A bounded list of the things that a backup, restore, promotion or takeover cannot carry. An
 * operation whose list is not empty has failed, unless the operator accepts the loss. */
#ifndef OTTLA_BASE_LOSSES_H
#define OTTLA_BASE_LOSSES_H

#include <stdint.h>

#include "base/arena.h"

enum { LOSSES_MAX = 100, LOSS_MAX_BYTES = 1000 };

/* Starts as `{arena}`. The items fit a `[]string` field of a message. */
struct losses {
    struct arena *arena;
    struct view *items; /* sentences that name their subject: "orders-3: offsets 5 to 9 are ..." */
    int32_t count;      /* at most LOSSES_MAX + 1 */
    int64_t omitted;    /* if not 0, the last item says so */
};

/* Adds a sentence, cut to LOSS_MAX_BYTES. The list is not empty afterwards, even if the arena is
 * full. */
void losses_add(struct losses *losses, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Adds the sentences of another list, and counts those that it has omitted. */
void losses_append(struct losses *losses, const struct losses *more);

#endif
