/* Passes over JSON text that take linear time and build no tree. Jansson's tree of a text can take
 * more than a hundred times its size. */
#ifndef OTTLA_PROTOCOL_SEARCH_JSON_SCAN_H
#define OTTLA_PROTOCOL_SEARCH_JSON_SCAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

/* One step of a path: the name of a member, which in an array is an index. */
struct json_step {
    struct view name;
    int32_t index; /* -1: the name is no number; or JSON_STEP_ANY */
};

enum { JSON_STEP_ANY = -2 }; /* every element or member */

/* The text of the value at the path. The null view if there is none, or if the text is not a valid
 * JSON object or array. Of members with one name, the last counts. */
struct view json_scan_find(struct view text, const struct json_step *path, int32_t step_count);

/* Tests the values at the path until one passes. Returns whether the text is valid JSON. */
bool json_scan_each(struct view text, const struct json_step *path, int32_t step_count,
                    bool (*test)(void *context, struct view value), void *context);

/* Moves the start of `*text` to `out` and decodes its JSON escapes, until fewer than four bytes of
 * room are left. A backslash that starts no escape stays. Returns the number of bytes written. */
size_t json_scan_unescape(struct view *text, uint8_t *out, size_t room);

/* An upper bound of the memory that parsing the text takes, whether it is valid or not. It has room
 * for a second copy of the largest value inside two others, such as one record of a write. */
size_t json_scan_tree_bytes(struct view text);

#endif
