/* A text to search for. It is also found where JSON has escaped it, as in "M\u00fcller". The time
 * is linear, and the memory does not depend on the record. */
#ifndef OTTLA_PROTOCOL_SEARCH_NEEDLE_H
#define OTTLA_PROTOCOL_SEARCH_NEEDLE_H

#include "protocol/search/fold.h"

struct needle {
    struct view text;
    bool ignores_case;
    struct folded_text folded; /* in that case */
    uint8_t *window;           /* scratch memory for decoded JSON */
    size_t window_bytes;
};

/* The text must stay valid. The arena has no limit. */
struct needle needle_prepare(struct arena *arena, struct view text, bool ignores_case);

/* Whether the bytes have it: as they are, or with their escapes decoded if they start like JSON. */
bool needle_is_in(const struct needle *needle, struct view bytes);

/* For the inside of a JSON string: whether it has the text, and its order beside the text, as from
 * memcmp. Only equality ignores case. */
bool needle_is_in_string(const struct needle *needle, struct view escaped);
int needle_order_of_string(const struct needle *needle, struct view escaped);

#endif
