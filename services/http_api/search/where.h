/* The search condition `where`: comparisons of a JSON value's fields, joined by `and` and `or`.
 * docs/http-api.md has the rules. */
#ifndef OTTLA_SERVICES_HTTP_API_SEARCH_WHERE_H
#define OTTLA_SERVICES_HTTP_API_SEARCH_WHERE_H

#include "client/util/text.h"

enum { WHERE_MAX_TERMS = 32 }; /* comparisons and pairs of parentheses */

struct where;

/* Returns an error message if the text is no condition, or null. The result lives in the arena. */
MUST_USE const char *where_parse(struct arena *arena, const char *text, bool ignores_case,
                                 const struct where **where);

/* False for a value that is no JSON. Each comparison is one pass over the value. */
bool where_matches(const struct where *where, struct view value);

#endif
