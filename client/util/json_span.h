/* Finds where JSON values end, without parsing them, so that a long body is parsed in small pieces.
 * The parser finds the errors that this overlooks. */
#ifndef OTTLA_CLIENT_UTIL_JSON_SPAN_H
#define OTTLA_CLIENT_UTIL_JSON_SPAN_H

#include "base/view.h"

/* The search for the end of one value. It starts zeroed. */
struct json_span {
    size_t length; /* so far, with the white space before the value */
    size_t depth;
    bool is_in_string;
    bool is_in_word;
};

/* Goes on in `text`, which starts where the search did and may have grown. True at the value's
 * end. */
bool json_span_extend(struct json_span *span, struct view text);

/* Takes the next value off the front of the text; the null view if it has no end. */
struct view json_take_value(struct view *text);

/* Takes white space off the front, and the character if that is next. */
bool json_take(struct view *text, char character);

/* The value of the last member of that name in the object, if the name has no escapes. Else the
 * null view, also if the object is malformed. */
struct view json_find_member(struct view object, const char *quoted_name);

#endif
