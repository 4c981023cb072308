/* Comparisons that ignore case in UTF-8, for the common Latin, Greek and Cyrillic letters. Other
 * bytes match only themselves. The time is linear, and the memory does not depend on the record. */
#ifndef OTTLA_PROTOCOL_SEARCH_FOLD_H
#define OTTLA_PROTOCOL_SEARCH_FOLD_H

#include "base/arena.h"

struct folded_text {
    struct view text; /* in lower case */
    uint8_t *window;  /* scratch memory for a search */
    size_t window_bytes;
};

/* Prepares a text, which is shorter than 1 GiB, for fold_contains. The arena has no limit. */
struct folded_text fold_prepare(struct arena *arena, struct view text);

/* Whether the bytes contain the text. The null view contains none. */
bool fold_contains(struct view bytes, const struct folded_text *text);

/* Whether both are the same text. The null view equals none. */
bool fold_equal(struct view a, struct view b);

#endif
