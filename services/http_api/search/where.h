/* The search condition `where`: comparisons of a JSON value's fields, joined by `and` and `or`.
 * docs/http-api.md has the rules. */
#ifndef OTTLA_SERVICES_HTTP_API_SEARCH_WHERE_H
#define OTTLA_SERVICES_HTTP_API_SEARCH_WHERE_H

#include "services/http_api/exchange.h"

enum { WHERE_MAX_TERMS = 32 }; /* comparisons and pairs of parentheses */

struct where;

/* Null, after api_complain, if the text is no condition. It lives in the exchange's arena. */
const struct where *where_parse(struct exchange *exchange, const char *text, bool ignores_case);

/* False for a value that is no JSON. Each comparison is one pass over the value. */
bool where_matches(const struct where *where, struct view value);

#endif
