/* Splits a view at a separator byte, from the front. */
#ifndef OTTLA_BASE_VIEW_SPLIT_H
#define OTTLA_BASE_VIEW_SPLIT_H

#include <string.h>

#include "base/view.h"

/* Moves the bytes before the first separator from `rest` to `part`, and drops that separator.
 * Without one it is false, and changes nothing. */
static inline bool view_take_until(struct view *rest, char separator, struct view *part)
{
    const uint8_t *mark = rest->length > 0 ? memchr(rest->data, separator, rest->length) : NULL;
    if (mark != NULL) {
        *part = (struct view){rest->data, (size_t)(mark - rest->data)};
        *rest = (struct view){mark + 1, rest->length - part->length - 1};
    }
    return mark != NULL;
}

/* The same, but without a separator it takes all, and leaves `rest` empty. */
static inline struct view view_take_field(struct view *rest, char separator)
{
    struct view field = *rest;
    if (!view_take_until(rest, separator, &field)) {
        *rest = view_slice(field, field.length, 0);
    }
    return field;
}

#endif
