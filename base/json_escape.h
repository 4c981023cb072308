/* Writes text as the inside of a JSON string, with the escapes that jansson uses. It is for
 * records, where a tree of jansson's values would cost more than all other work. */
#ifndef OTTLA_BASE_JSON_ESCAPE_H
#define OTTLA_BASE_JSON_ESCAPE_H

#include "base/view.h"

enum { JSON_ESCAPE_MIN_ROOM = 6 };

/* Moves the start of `*text` to `out`, and returns the bytes written. It stops when less than
 * JSON_ESCAPE_MIN_ROOM is left, and before a byte that is not UTF-8. So 0 means such a byte, or the
 * end. */
size_t json_escape(struct view *text, uint8_t *out, size_t room);

#endif
