/* Finds the known word that a mistyped one was meant to be. */
#ifndef OTTLA_BASE_NEAREST_H
#define OTTLA_BASE_NEAREST_H

#include "base/view.h"

/* Set `word`, and zero the rest. */
struct nearest {
    struct view word;
    struct view best; /* null while no candidate is near enough */
    size_t cost;
};

/* A candidate is near if it is a few edits away: one in four characters, and at most three. Failing
 * that, it is near if either is the other's start up to a `.` or `-`. The first of equals wins. */
void nearest_offer(struct nearest *nearest, struct view candidate);

#endif
